#!/usr/bin/env bash
# The shell, with the options of Apache ZooKeeper's zkCli.sh.
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

NODE_OPTIONS="$NODE_OPTIONS $(heap "$ZK_CLIENT_HEAP")"
export NODE_OPTIONS
exec "$ZOETROPE" cli "${CLIENT_PROPERTIES[@]}" "$@"
