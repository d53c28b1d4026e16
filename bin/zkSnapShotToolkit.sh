#!/usr/bin/env bash
# Prints the nodes of a snapshot, like Apache ZooKeeper's script of this name.
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"
exec "$ZOETROPE" toolkit zkSnapShotToolkit "$@"
