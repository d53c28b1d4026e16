#!/usr/bin/env bash
# Prints the txns of a log, like Apache ZooKeeper's script of this name.
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"
exec "$ZOETROPE" toolkit zkTxnLogToolkit "$@"
