#!/usr/bin/env bash
# Stands in for the tools of other vendors that charts and compose files call in a ZooKeeper
# container. It supports only what those files use.
set -e
tool="$(basename "$0")"

# option NAME ARGUMENT... prints the argument that follows NAME.
option() {
  local name="$1"
  shift
  while [ $# -gt 1 ] && [ "$1" != "$name" ]; do shift; done
  [ $# -gt 1 ] || { echo "$tool: $name is missing." >&2; exit 2; }
  echo "$2"
}

# Confluent's package brings this file.
if [ "$tool $1" = "zookeeper-server-start /etc/kafka/zookeeper.properties" ] && [ ! -e "$1" ]; then
  printf '%s\n' dataDir=/var/lib/zookeeper clientPort=2181 maxClientCnxns=0 \
    admin.enableServer=false >"$1"
fi

case "$tool $1" in
  "zookeeper-server-start "*)
    SERVER_JVMFLAGS="$SERVER_JVMFLAGS $KAFKA_OPTS $EXTRA_ARGS" \
      exec zkServer.sh start-foreground "$(readlink -f "$1")"
    ;;
  "zookeeper-shell "*) CLIENT_JVMFLAGS="$CLIENT_JVMFLAGS $KAFKA_OPTS" exec zkCli.sh -server "$@" ;;
  "cub zk-ready")
    exec timeout "$3" bash -c 'until zkCli.sh -server "$0" ls / >/dev/null; do sleep 1; done' "$2"
    ;;
  # A server tells the kind of a store by its content, so it needs no conversion to JKS.
  "keytool -importkeystore")
    from="$(option -srckeystore "$@")" && to="$(option -destkeystore "$@")" && cp "$from" "$to"
    ;;
  "keytool -import" | "keytool -importcert")
    from="$(option -file "$@")" && to="$(option -keystore "$@")" &&
      openssl x509 -in "$from" >>"$to"
    ;;
  *)
    echo "This image has no Java, and its $tool cannot do that." \
      "See deploy/README.md of Zoetrope." >&2 && exit 2
    ;;
esac
