#!/usr/bin/env bash
# The command and the readiness probe of a pod of the Helm chart. src/cli/pod explains the design.

admin() {
  curl --silent --show-error --fail-with-body --noproxy '*' --max-time 3 "http://localhost:8080/$1"
}

# This shell stays PID 1, so that SIGTERM reaches the server only when the others can do without it.
run() {
  # There is no server to wait for yet, and PID 1 would ignore the signal without a trap.
  trap exit TERM
  variables="$(zoetrope pod prepare)" || exit
  eval "$variables"

  /docker-entrypoint.sh zkServer.sh start-foreground &
  server=$!
  trap 'zoetrope pod stop $server; exit $?' TERM
  wait $server
}

# Whether the ensemble lists this server as it should. This runs often, so it does not start Node.
is_member() {
  local number=${HOSTNAME##*-}

  # The first three servers never leave.
  if ((number < 3)); then return; fi

  if ((number < ZOETROPE_SERVERS)); then
    admin commands/voting_view | grep --quiet --fixed-strings "\"$HOSTNAME."
  else
    admin commands/server_stats | grep --quiet '"server_state" *: *"observer"'
  fi
}

ready() {
  admin readyz || exit
  is_member || zoetrope pod join || exit

  # A pod that was removed while it was down has left a voter behind, which never votes.
  local voters
  voters=$(admin commands/voting_view | grep --only-matching server_addresses | grep --count .)
  if ((ZOETROPE_SERVERS > 1 && voters > ZOETROPE_SERVERS)); then zoetrope pod tidy || true; fi
}

case "$1" in
  run) run ;;
  ready) ready ;;
  *) echo "Usage: pod.sh run|ready" >&2 && exit 2 ;;
esac
