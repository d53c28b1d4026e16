#!/usr/bin/env bash
# Prints the sizes of a snapshot's subtrees, like Apache ZooKeeper's script of this name.
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"
exec "$ZOETROPE" toolkit zkSnapshotRecursiveSummaryToolkit "$@"
