#!/usr/bin/env bash
# Removes old snapshots and logs, like Apache ZooKeeper's zkCleanup.sh:
#
#   zkCleanup.sh [--config DIR] [[DATA_LOG_DIR] DATA_DIR] -n COUNT
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

# Two directories need no zoo.cfg, and one directory will do if there is none.
if [ -d "$1" ] && { [ -d "$2" ] || [ ! -f "$ZOOCFG" ]; }; then exec "$ZOETROPE" purge "$@"; fi
exec "$ZOETROPE" purge "$ZOOCFG" "$@"
