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
ZOETROPE_ENV_FILES=
for file in zookeeper-env.sh java.env; do
  ZOETROPE_ENV_FILES+="${ZOOCFGDIR}/${file}"$'\n'
  if [ -f "${ZOOCFGDIR}/${file}" ]; then . "${ZOOCFGDIR}/${file}"; fi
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
heap() { if [ -n "$1" ]; then echo "--max-old-space-size=$1"; fi; }

# setting KEY [FILE] prints the value of a key. If several lines set the key, the last one counts.
setting() {
  # In the locale C, sed matches the bytes of any encoding, and only ASCII blanks are spaces.
  local value
  value="$(LC_ALL=C sed -n \
    "s/^[[:space:]]*$1[[:space:]]*[=:][[:space:]]*\(.*[^[:space:]]\)[[:space:]]*$/\1/p" \
    "${2:-$ZOOCFG}" 2>/dev/null | tail -n 1)"

  # printf resolves the escapes that it shares with Java, such as \u00e9. Java drops any other
  # backslash.
  value="$(LC_ALL=C sed -E 's/(\\[u\\tnrf])|\\/\1/g' <<<"$value")"
  (LC_ALL=C.UTF-8 && printf '%b\n' "$value") 2>/dev/null
}
