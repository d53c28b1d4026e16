#!/usr/bin/env bash
# Removes old snapshots and logs of the server that zoo.cfg describes, like Apache ZooKeeper's
# zkCleanup.sh -n COUNT.
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"
exec "$ZOETROPE" purge "$ZOOCFG" "$@"
