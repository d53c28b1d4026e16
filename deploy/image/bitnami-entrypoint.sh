#!/usr/bin/env bash
# Entry point with the variables of Bitnami's ZooKeeper image: writes zoo.cfg and myid where they are missing, then runs the command.
set -e

base="${BITNAMI_ROOT_DIR:-/opt/bitnami}/zookeeper"
volume="${BITNAMI_VOLUME_DIR:-/bitnami}/zookeeper"
config="${ZOO_CONF_FILE:-$base/conf/zoo.cfg}"
# As in Bitnami's image, ZOO_DATA_DIR does not move the data off the volume. It is set for the other entry point.
data="$volume/data"

# A secret may be in a file: NAME_FILE.
for name in $(compgen -e); do
  case "$name" in
    ZOO_CFG_* | *_KEYSTORE_FILE | *_TRUSTSTORE_FILE | ZOO_CONF_FILE | ZOO_LOG_FILE) ;;
    ZOO_*_FILE) if [ -r "${!name}" ]; then export "${name%_FILE}=$(<"${!name}")"; fi ;;
  esac
done

is_yes() { case "${1,,}" in yes | true | 1) return 0 ;; *) return 1 ;; esac }
true_false() { if is_yes "$1"; then echo true; else echo false; fi; }

if ! is_yes "$ZOO_ENABLE_AUTH" && ! is_yes "$ALLOW_ANONYMOUS_LOGIN"; then
  echo "Set ZOO_ENABLE_AUTH=yes, or ALLOW_ANONYMOUS_LOGIN=yes to let everybody in." >&2
  exit 1
fi

port="${ZOO_PORT_NUMBER:-2181}"

# Converts host:2888:3888[:role][::id],… to server.N lines; N is the id, or else the position.
servers() {
  local place=0 server id
  for server in ${ZOO_SERVERS//[,;]/ }; do
    place=$((place + 1))
    id="$place"
    case "$server" in *::*) id="${server##*::}" server="${server%%::*}" ;; esac
    echo "server.$id=$server;$port"
  done
}

tls() { # ssl[.quorum] PREFIX
  local file="${2}_KEYSTORE_FILE" password="${2}_KEYSTORE_PASSWORD" trust="${2}_TRUSTSTORE_FILE" trust_password="${2}_TRUSTSTORE_PASSWORD"
  echo "$1.keyStore.location=${!file}"
  if [ -n "${!password}" ]; then echo "$1.keyStore.password=${!password}"; fi
  echo "$1.trustStore.location=${!trust}"
  if [ -n "${!trust_password}" ]; then echo "$1.trustStore.password=${!trust_password}"; fi
}

settings() {
  echo "dataDir=$data"
  if [ -n "$ZOO_DATA_LOG_DIR" ]; then echo "dataLogDir=$ZOO_DATA_LOG_DIR"; fi
  echo "clientPort=$port"
  echo "tickTime=${ZOO_TICK_TIME:-2000}"
  echo "initLimit=${ZOO_INIT_LIMIT:-10}"
  echo "syncLimit=${ZOO_SYNC_LIMIT:-5}"
  echo "preAllocSize=${ZOO_PRE_ALLOC_SIZE:-65536}"
  echo "snapCount=${ZOO_SNAPCOUNT:-100000}"
  echo "maxCnxns=${ZOO_MAX_CNXNS:-0}"
  echo "maxClientCnxns=${ZOO_MAX_CLIENT_CNXNS:-60}"
  echo "maxSessionTimeout=${ZOO_MAX_SESSION_TIMEOUT:-40000}"
  echo "reconfigEnabled=$(true_false "$ZOO_RECONFIG_ENABLED")"
  echo "quorumListenOnAllIPs=$(true_false "$ZOO_LISTEN_ALLIPS_ENABLED")"
  echo "autopurge.purgeInterval=${ZOO_AUTOPURGE_INTERVAL:-0}"
  echo "autopurge.snapRetainCount=${ZOO_AUTOPURGE_RETAIN_COUNT:-3}"
  echo "4lw.commands.whitelist=${ZOO_4LW_COMMANDS_WHITELIST:-srvr, mntr}"
  echo "admin.enableServer=$(true_false "$ZOO_ENABLE_ADMIN_SERVER")"
  echo "admin.serverPort=${ZOO_ADMIN_SERVER_PORT_NUMBER:-8080}"
  if [ -n "$ZOO_PEER_TYPE" ]; then echo "peerType=$ZOO_PEER_TYPE"; fi
  if is_yes "$ZOO_ENABLE_PROMETHEUS_METRICS"; then
    echo "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
    echo "metricsProvider.httpPort=${ZOO_PROMETHEUS_METRICS_PORT_NUMBER:-7000}"
    echo "metricsProvider.exportJvmInfo=true"
  fi
  # A single server needs no server list.
  case "$ZOO_SERVERS" in *[,\;\ ]*) servers ;; esac
  if is_yes "$ZOO_ENABLE_AUTH"; then
    echo "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
    echo "requireClientAuthScheme=sasl"
  fi
  if is_yes "$ZOO_ENABLE_QUORUM_AUTH"; then
    echo "quorum.auth.enableSasl=true"
    echo "quorum.auth.learnerRequireSasl=true"
    echo "quorum.auth.serverRequireSasl=true"
    echo "quorum.auth.learner.saslLoginContext=QuorumLearner"
    echo "quorum.auth.server.saslLoginContext=QuorumServer"
  fi
  if is_yes "$ZOO_TLS_CLIENT_ENABLE"; then
    echo "secureClientPort=${ZOO_TLS_PORT_NUMBER:-3181}"
    echo "ssl.clientAuth=${ZOO_TLS_CLIENT_AUTH:-need}"
    tls ssl ZOO_TLS_CLIENT
  fi
  if is_yes "$ZOO_TLS_QUORUM_ENABLE"; then
    echo "sslQuorum=true"
    echo "ssl.quorum.clientAuth=${ZOO_TLS_QUORUM_CLIENT_AUTH:-need}"
    tls ssl.quorum ZOO_TLS_QUORUM
  fi
  # Converts ZOO_CFG_a_b=v to a.b=v.
  local name
  for name in $(compgen -e ZOO_CFG_); do
    key="${name#ZOO_CFG_}"
    echo "${key//_/.}=${!name}"
  done
}

# user_NAME="PASSWORD" for each of two lists of the same length.
users() {
  local names=(${1//[,;]/ }) passwords=(${2//[,;]/ }) i
  for i in "${!names[@]}"; do printf '  user_%s="%s"\n' "${names[$i]}" "${passwords[$i]}"; done
}

logins() {
  local digest="org.apache.zookeeper.server.auth.DigestLoginModule required"
  if is_yes "$ZOO_ENABLE_AUTH"; then
    printf 'Server {\n  %s\n%s;\n};\n' "$digest" "$(users "$ZOO_SERVER_USERS" "$ZOO_SERVER_PASSWORDS")"
    printf 'Client {\n  %s\n  username="%s"\n  password="%s";\n};\n' "$digest" "$ZOO_CLIENT_USER" "$ZOO_CLIENT_PASSWORD"
  fi
  if is_yes "$ZOO_ENABLE_QUORUM_AUTH"; then
    printf 'QuorumServer {\n  %s\n%s;\n};\n' "$digest" "$(users "$ZOO_QUORUM_SERVER_USERS" "$ZOO_QUORUM_SERVER_PASSWORDS")"
    printf 'QuorumLearner {\n  %s\n  username="%s"\n  password="%s";\n};\n' "$digest" "$ZOO_QUORUM_LEARNER_USER" "$ZOO_QUORUM_LEARNER_PASSWORD"
  fi
}

mkdir -p "$data" "$(dirname "$config")"
if [ ! -f "$config" ]; then (umask 077 && settings >"$config"); fi
if [ ! -f "$data/myid" ]; then echo "${ZOO_SERVER_ID:-1}" >"$data/myid"; fi
if is_yes "$ZOO_ENABLE_AUTH" || is_yes "$ZOO_ENABLE_QUORUM_AUTH"; then
  jaas="$(dirname "$config")/zoo_jaas.conf"
  (umask 077 && logins >"$jaas")
  export JVMFLAGS="$JVMFLAGS -Djava.security.auth.login.config=$jaas"
fi
export ZOOCFGDIR="$(dirname "$config")" ZK_SERVER_HEAP="${ZK_SERVER_HEAP:-$ZOO_HEAP_SIZE}"

exec "$@"
