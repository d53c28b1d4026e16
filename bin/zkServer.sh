#!/usr/bin/env bash
# Starts, stops and queries one server, with the commands, variables, messages and exit codes of
# Apache ZooKeeper's zkServer.sh.

. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

# The second argument is the name of a file in the configuration folder, or a path.
if [ -n "$2" ]; then
  case "$2" in */*) ZOOCFG="$2" ;; *) ZOOCFG="${ZOOCFGDIR}/$2" ;; esac
fi
# `stop` finds this path in the server's command line, and may run in another directory.
case "$ZOOCFG" in /*) ;; *) ZOOCFG="${PWD}/${ZOOCFG#./}" ;; esac
echo "Using config: $ZOOCFG" >&2

if [ $# -gt 2 ]; then echo "Too many arguments. Put -D flags into SERVER_JVMFLAGS." >&2; exit 1; fi

# The server runs the scripts beside zoo.cfg that zkEnv.sh has not run, and they may use these.
export ZOOBINDIR ZOOKEEPER_PREFIX

COMMAND=("$ZOETROPE" server "$ZOOCFG")
NODE_OPTIONS="$NODE_OPTIONS $(heap "$ZK_SERVER_HEAP")"
export NODE_OPTIONS

case "$1" in start | stop | restart) read_settings "$ZOOCFG" ;; esac
ZOOPIDFILE="${ZOOPIDFILE:-${DATADIR}/zookeeper_server.pid}"

STOP_TIMEOUT_SECONDS=60

needs_data_dir() {
  if [ -z "$DATADIR" ]; then echo "dataDir is not set in $ZOOCFG" >&2; exit 1; fi
}

# config_of PID prints the configuration file of this process, and fails if it is not a server.
config_of() {
  local line file
  [[ "$1" =~ ^[0-9]+$ ]] || return 1

  line="$({ tr '\0' ' ' <"/proc/$1/cmdline" || ps -o args= -p "$1"; } 2>/dev/null)"
  line="${line%"${line##*[![:space:]]}"}"
  case "$line" in *"zoetrope server "* | *org.apache.zookeeper.server.*) ;; *) return 1 ;; esac

  file="${line##* }"
  case "$file" in /*) echo "$file" ;; *) echo "/proc/$1/cwd/$file" ;; esac
}

# running [PID] tells whether this process, or the one in the pid file, is this server. After a
# crash or a reboot, another process may have the same pid.
running() {
  local pid file
  pid="${1:-$(cat "$ZOOPIDFILE" 2>/dev/null)}"
  file="$(config_of "$pid")" || return 1

  # It is this server if it was started with this pid file, or uses this directory. If its
  # configuration cannot be read, it is assumed to be this server.
  grep -qszxF "ZOOPIDFILE=$ZOOPIDFILE" "/proc/$pid/environ" ||
    [ "$file" -ef "$ZOOCFG" ] || [ ! -r "$file" ] ||
    [ "$(read_settings "$file" && echo "$DATADIR")" = "$DATADIR" ]
}

start() {
  needs_data_dir
  printf 'Starting zookeeper ... '
  if running; then echo "already running as process $(cat "$ZOOPIDFILE")."; exit 1; fi

  mkdir -p "$ZOO_LOG_DIR" "$(dirname "$ZOOPIDFILE")"
  local log="$ZOO_LOG_FILE"
  log="${log:-zookeeper-${USER:-$(id -un 2>/dev/null)}-server-$(hostname).out}"
  case "$log" in /*) ;; *) log="${ZOO_LOG_DIR}/${log}" ;; esac

  if ! : >>"$log"; then
    echo "FAILED TO START"
    echo "Set ZOO_LOG_DIR to a directory that this user can write to." >&2
    exit 1
  fi

  # A server without a pid file could not be stopped.
  if ! : >"$ZOOPIDFILE"; then echo "FAILED TO WRITE PID"; exit 1; fi

  # Node undoes `nohup` until the server has set its own handlers, and it obeys Ctrl-C even in the
  # background. In a session of its own, the server gets no signal from this terminal. The log is
  # continued, because its end may explain why the server needs a start.
  local detach=nohup
  if command -v setsid >/dev/null; then detach=setsid; fi
  ZOOPIDFILE="$ZOOPIDFILE" "$detach" "${COMMAND[@]}" >>"$log" 2>&1 </dev/null &
  printf %s $! >"$ZOOPIDFILE"

  sleep 1
  if ! running; then
    echo "FAILED TO START"
    echo "The reason is at the end of $log" >&2
    exit 1
  fi
  echo STARTED
}

stop() {
  [ -f "$ZOOPIDFILE" ] || needs_data_dir
  printf 'Stopping zookeeper ... '
  if [ ! -f "$ZOOPIDFILE" ]; then
    echo "no zookeeper to stop (could not find file $ZOOPIDFILE)"
    return
  fi

  local pid other
  pid="$(cat "$ZOOPIDFILE")"
  if ! running && other="$(config_of "$pid")"; then
    echo "FAILED TO STOP"
    echo "Process $pid in $ZOOPIDFILE is the server of $other, and was left running." \
      "Name that file to stop it, or remove the pid file if it is out of date." >&2
    exit 1
  fi

  # Whoever has called this may send another SIGTERM next, as systemd does, which would cut a clean
  # stop short. Or it may copy the files, or start a new server on them.
  local deadline=$((SECONDS + STOP_TIMEOUT_SECONDS))
  if running && ! kill "$pid" && running; then
    echo "FAILED TO STOP"
    echo "Run this as the user of process $pid." >&2
    exit 1
  fi

  while running "$pid"; do
    if [ "$SECONDS" -ge "$deadline" ]; then
      echo "FAILED TO STOP"
      echo "Process $pid still runs after $STOP_TIMEOUT_SECONDS s. kill -9 $pid loses no data." >&2
      exit 1
    fi
    sleep 0.1
  done

  rm -f "$ZOOPIDFILE"
  echo STOPPED
}

# mode_of HOST PORT SSL asks the server for its role, and prints it as `Mode: leader`.
mode_of() {
  if [ "$3" = false ]; then
    timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf srvr >&3 && cat <&3' \
      "${1//[][]/}" "$2" 2>/dev/null | grep Mode
  elif [[ "${CLIENT_PROPERTIES[*]}" = *-Dzookeeper.ssl.* ]]; then
    "$ZOETROPE" status --json "${CLIENT_PROPERTIES[@]}" -Dzookeeper.client.secure=true "$1:$2" |
      sed -nE 's/.*"role": "(leader|follower|observer|standalone|read-only)".*/Mode: \1/p'
  else
    # Without stores in CLIENT_JVMFLAGS, no certificate is shown or checked.
    printf srvr | timeout 5 openssl s_client -quiet -connect "$1:$2" 2>/dev/null | grep Mode
  fi
}

status() {
  local port='' host ssl answer
  read_settings --address "$ZOOCFG"
  if [ -z "$port" ]; then
    echo "Client port not found in $ZOOCFG. The server may be listening to no client."
    exit 1
  fi

  echo "Client port found: $port. Client address: $host. Client SSL: $ssl."

  answer="$(mode_of "$host" "$port" "$ssl")"
  if [ -z "$answer" ]; then echo "Error contacting service. It is probably not running."; exit 1; fi
  echo "$answer"
}

case "$1" in
  start) start ;;
  start-foreground)
    if [ -n "$ZOO_NOEXEC" ]; then "${COMMAND[@]}"; else exec "${COMMAND[@]}"; fi
    ;;
  stop) stop ;;
  restart)
    stop
    start
    ;;
  status) status ;;
  version) exec "$ZOETROPE" version ;;
  print-cmd) echo "JVMFLAGS='$JVMFLAGS' SERVER_JVMFLAGS='$SERVER_JVMFLAGS' ${COMMAND[*]}" ;;
  print-classpath) echo "There is no class path: this server does not run on Java." >&2 && exit 1 ;;
  *)
    echo "Usage: $0 [--config <conf-dir>]" \
      "{start|start-foreground|stop|version|restart|status|print-cmd} [<conf-file>]" >&2
    exit 1
    ;;
esac
