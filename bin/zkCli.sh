#!/usr/bin/env bash
# The shell, with the options of Apache ZooKeeper's zkCli.sh.
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

# JVM flags may ask for TLS or a login.
PROPERTIES=()
for flag in $CLIENT_JVMFLAGS $JVMFLAGS; do
  case "$flag" in
    -Dzookeeper.client.secure=* | -Dzookeeper.ssl.* | -Dzoetrope.ssl.* | \
      -Dzookeeper.sasl.clientconfig=* | -Djava.security.auth.login.config=*)
      PROPERTIES+=("$flag")
      ;;
  esac
done

NODE_OPTIONS="$NODE_OPTIONS $(heap "$ZK_CLIENT_HEAP")" exec "$ZOETROPE" cli "${PROPERTIES[@]}" "$@"
