# The zk*.sh commands include this file. It sets the locations of files from the variables of
# Apache ZooKeeper's scripts.

ZOOBINDIR="${ZOOBINDIR:-$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")" && pwd)}"
ZOOKEEPER_PREFIX="${ZOOBINDIR}/.."

if [ -z "$ZOOCFGDIR" ]; then
  if [ -e "${ZOOKEEPER_PREFIX}/conf" ]; then
    ZOOCFGDIR="${ZOOKEEPER_PREFIX}/conf"
  else
    ZOOCFGDIR=/etc/zookeeper
  fi
fi

# Both of these files may set the variables below.
for file in zookeeper-env.sh java.env; do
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

# Java's heap in MB becomes Node's. Trees are kept outside of it, so the default is Node's own.
heap() { if [ -n "$1" ]; then echo "--max-old-space-size=$1"; fi; }
