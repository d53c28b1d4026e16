#!/usr/bin/env bash
# The command and the probes of a pod of the Helm chart. The reasons are in
# docs/design/deployment.md.

# Pods are numbered from 0, and servers from 1.
number=${HOSTNAME##*-}
export ZOO_MY_ID=$((number + 1))

# A new server gets this long to find the others, for example while DNS learns its address.
JOIN_SECONDS=30

fail() { echo "$*" >&2 && exit 1; }

# admin HOST PATH asks an AdminServer.
admin() {
  curl --silent --show-error --fail-with-body --noproxy '*' --max-time 3 "http://$1:8080/$2"
}

is_in_diagnostic_mode() { [[ " $DIAGNOSTIC_PODS " == *" $number "* ]]; }

run() {
  # There is no server to wait for yet, and PID 1 would ignore the signal without a trap.
  trap exit TERM
  if is_in_diagnostic_mode; then idle; fi

  if [[ $ZOO_SERVERS != *"server.$ZOO_MY_ID="* ]]; then
    fail "This pod is not in the list of members, which kubectl scale does not change. Scale the" \
      "StatefulSet back, and see \"Change the size\" in deploy/README.md."
  fi
  if [ -e /super-user/password ]; then add_super_user; fi

  /docker-entrypoint.sh zkServer.sh start-foreground &
  server=$!
  trap 'kill $server; wait $server; exit $?' TERM
  wait $server
  status=$?

  echo "The server has ended with exit code $status. To run a command on its files, set the" \
    "chart's value diagnosticMode.pods={$number}: see \"Repair a pod\" in deploy/README.md." >&2
  exit $status
}

idle() {
  # This writes the zoo.cfg that commands such as `zoetrope rejoin` need.
  /docker-entrypoint.sh true

  echo "This pod runs no server, because the chart's value diagnosticMode.pods names it."
  sleep infinity &
  wait
  exit
}

add_super_user() {
  # A Secret that was made from a file usually ends with a line break.
  local password digest
  password=$(tr -d '\r\n' < /super-user/password) || exit
  [ -n "$password" ] || fail "The password in the Secret superUser.secret is empty."

  digest=$(printf 'super:%s' "$password" | openssl dgst -sha1 -binary | openssl base64)
  ZOO_CFG_EXTRA+=" DigestAuthenticationProvider.superDigest=super:$digest"
}

ready() {
  if is_in_diagnostic_mode; then fail "This pod is in diagnostic mode."; fi
  if admin localhost readyz; then return; fi

  # Kubernetes replaces the next pod only when this one is ready. Without a leader, there is no
  # quorum to protect, and the next pod may need the update before there can be one.
  (($(ps -o etimes= -p 1) >= JOIN_SECONDS)) && admin localhost livez > /dev/null && ! has_leader
}

has_leader() {
  local line address
  for line in $ZOO_SERVERS; do
    address=${line#*=}
    admin "${address%%:*}" commands/server_stats 2> /dev/null &
  done | grep --quiet --extended-regexp '"server_state" : "(leader|follower|standalone)"'
}

case "$1" in
  run) run ;;
  ready) ready ;;
  live) is_in_diagnostic_mode || admin localhost livez ;;
  *) echo "Usage: pod.sh run|ready|live" >&2 && exit 2 ;;
esac
