# The zk*.sh commands include this file. It sets the locations of files from the variables of
# Apache ZooKeeper's scripts.
#
# The commands use these variables, and the files that are included belong to the operator.
# shellcheck shell=bash disable=SC2034,SC1090

ZOOBINDIR="${ZOOBINDIR:-$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")" && pwd)}"
ZOOKEEPER_PREFIX="${ZOOBINDIR}/.."

# Each command may begin with `--config DIR`. This removes it from the command's own arguments.
if [ "$1" = "--config" ]; then
  if [ ! -d "$2" ]; then echo "Error: $2 is not a directory" >&2; exit 1; fi
  ZOOCFGDIR="$2"
  shift 2
fi

if [ -z "$ZOOCFGDIR" ]; then
  if [ -e "${ZOOKEEPER_PREFIX}/conf" ]; then
    ZOOCFGDIR="${ZOOKEEPER_PREFIX}/conf"
  elif [ -e "${ZOOKEEPER_PREFIX}/etc/zookeeper" ]; then
    ZOOCFGDIR="${ZOOKEEPER_PREFIX}/etc/zookeeper"
  else
    ZOOCFGDIR=/etc/zookeeper
  fi
fi

# Both of these files may set the variables below.
unset ZOETROPE_ENV_FILES ZOETROPE_ENV_ERRORS
for file in zookeeper-env.sh java.env; do
  ENV_FILE="${ZOOCFGDIR}/${file}"
  if [ -f "$ENV_FILE" ] || [ -L "$ENV_FILE" ]; then
    . "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnvFile.sh"
  fi
done

ZOOCFG="${ZOOCFG:-zoo.cfg}"
case "$ZOOCFG" in /*) ;; *) ZOOCFG="${ZOOCFGDIR}/${ZOOCFG}" ;; esac

# In a container, a command that did not come through the entry point follows a link to find the
# configuration that the server uses.
if [ -e "$ZOETROPE_CONFIG_LINK" ] &&
  [[ "${ZOOCFG#"$ZOOKEEPER_PREFIX"}" =~ ^/(conf|etc/zookeeper)/zoo.cfg$ ]]; then
  ZOOCFG="$(readlink "$ZOETROPE_CONFIG_LINK")"
  for file in "${ZOOCFG%/*}/zoo_jaas.conf" /dev/shm/zoetrope/zoo_jaas.conf; do
    if [ -r "$file" ]; then
      CLIENT_JVMFLAGS="-Djava.security.auth.login.config=$file $CLIENT_JVMFLAGS"
    fi
  done
fi

ZOO_LOG_DIR="${ZOO_LOG_DIR:-${ZOOKEEPER_PREFIX}/logs}"
ZOETROPE="${ZOOBINDIR}/zoetrope"

# The JVM flags with which a client asks for TLS or a login, or limits its requests.
CLIENT_PROPERTIES=()
for flag in $CLIENT_JVMFLAGS $JVMFLAGS; do
  case "$flag" in
    -Dzookeeper.client.secure=* | -Dzookeeper.ssl.* | -Dzoetrope.ssl.* | \
      -Dzookeeper.sasl.client* | -Djava.security.auth.login.config=* | -Djute.maxbuffer=*)
      CLIENT_PROPERTIES+=("$flag")
      ;;
  esac
done

# Java's heap in MB becomes Node's. Trees are kept outside of it, so the default is Node's own.
heap() { if [ "${1:-omit}" != omit ]; then echo "--max-old-space-size=$1"; fi; }

# read_settings FILE sets DATADIR and DATALOGDIR. With --address, it sets host, port and ssl.
read_settings() {
  local assignments
  DATADIR=
  assignments="$("$ZOETROPE" script-settings "$@")" && eval "$assignments"
}
