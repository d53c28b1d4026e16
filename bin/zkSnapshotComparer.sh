#!/usr/bin/env bash
# Compares the sizes of two snapshots' subtrees, like Apache ZooKeeper's script of this name.
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"
exec "$ZOETROPE" toolkit zkSnapshotComparer "$@"
