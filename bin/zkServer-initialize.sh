#!/usr/bin/env bash
# Prepares the directories of a new server, with the options, messages and exit codes of Apache
# ZooKeeper's zkServer-initialize.sh.
. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

fail() { echo "$@"; exit 1; }

usage() {
  fail "usage: $0 [--configfile=FILE] [--myid=N] [--force]
  --configfile  the server's zoo.cfg (default: $ZOOCFG)
  --myid        the server's number, which is written to dataDir/myid
  --force       DELETE the server's data, if it has any"
}

force=false
while [ $# -gt 0 ]; do
  case "$1" in
    --configfile=?*) ZOOCFG="${1#*=}" ;;
    --configfile) ZOOCFG="$2" && shift ;;
    --myid=?*) MYID="${1#*=}" ;;
    --myid) MYID="${2:-none}" && shift ;;
    --force) force=true ;;
    -h | --help) usage ;;
    *) echo "Unknown option: $1" && usage ;;
  esac
  shift
done

[[ "$MYID" =~ ^[0-9]*$ ]] || fail "--myid takes the number of a server.N line, not $MYID"
[ -e "$ZOOCFG" ] || fail "Unable to find config file at $ZOOCFG"
read_settings "$ZOOCFG"
[ -n "$DATADIR" ] || fail "Unable to determine dataDir from $ZOOCFG"

if $force; then
  # A running server holds a lock on this file in each of its directories.
  for lock in "$DATADIR/zoetrope.lock" "$DATALOGDIR/zoetrope.lock"; do
    if [ -e "$lock" ] && command -v flock >/dev/null && ! flock -n "$lock" true; then
      fail "${lock%/*} is in use. Stop the server first."
    fi
  done
  echo "Force enabled, data/txnlog directories will be re-initialized"
else
  advice="(or use --force to force re-initialization)"
  if [ -d "$DATADIR/version-2" ]; then
    fail "ZooKeeper data directory already exists at $DATADIR $advice"
  elif [ -d "$DATALOGDIR/version-2" ]; then
    fail "ZooKeeper txnlog directory already exists at $DATALOGDIR $advice"
  fi
fi

set -e
for directory in "$DATADIR" "$DATALOGDIR"; do
  rm -rf "$directory/myid" "$directory/version-2"
  mkdir -p "$directory/version-2"
done

if [ -n "$MYID" ]; then
  echo "Using myid of $MYID"
  echo "$MYID" >"$DATADIR/myid"
else
  echo "No myid provided, be sure to specify it in $DATADIR/myid if using non-standalone"
fi

# With this file, an empty server may vote even if db.autocreate is false.
touch "$DATADIR/initialize"
