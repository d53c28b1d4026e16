#!/usr/bin/env bash
# Starts, stops and queries one server, with the commands, variables, messages and exit codes of
# Apache ZooKeeper's zkServer.sh.

. "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/zkEnv.sh"

# The second argument is the name of a file in the configuration folder, or a path.
if [ -n "$2" ]; then
  case "$2" in */*) ZOOCFG="$2" ;; *) ZOOCFG="${ZOOCFGDIR}/$2" ;; esac
fi
echo "Using config: $ZOOCFG" >&2

# The server takes its properties from these, and reports what is only for a JVM.
export JVMFLAGS SERVER_JVMFLAGS ZOO_DATADIR_AUTOCREATE_DISABLE JMXPORT ZOOMAIN ZOO_LOG4J_PROP
COMMAND=("$ZOETROPE" server "$ZOOCFG")
export NODE_OPTIONS="$NODE_OPTIONS $(heap "$ZK_SERVER_HEAP")"

DATADIR="$(setting dataDir)"
ZOOPIDFILE="${ZOOPIDFILE:-${DATADIR}/zookeeper_server.pid}"

STOP_TIMEOUT_SECONDS=60

needs_data_dir() {
  if [ -z "$DATADIR" ]; then echo "dataDir is not set in $ZOOCFG" >&2; exit 1; fi
}

# running [PID] tells whether this process, or the one in the pid file, is a server that uses this
# directory. After a crash or a reboot, another process may have the same pid.
running() {
  local pid line
  pid="${1:-$(cat "$ZOOPIDFILE" 2>/dev/null)}"
  [[ "$pid" =~ ^[0-9]+$ ]] || return 1

  line="$({ tr '\0' ' ' <"/proc/$pid/cmdline" || ps -o args= -p "$pid"; } 2>/dev/null)"
  line="${line%"${line##*[![:space:]]}"}"
  case "$line" in *"zoetrope server "* | *org.apache.zookeeper.server.*) ;; *) return 1 ;; esac

  # The last argument is the configuration file. If it cannot be read, the process is assumed to be
  # this server.
  [ "$(setting dataDir "${line##* }")" = "$DATADIR" ] || [ ! -r "${line##* }" ]
}

start() {
  needs_data_dir
  printf 'Starting zookeeper ... '
  if running; then echo "already running as process $(cat "$ZOOPIDFILE")."; exit 1; fi

  mkdir -p "$ZOO_LOG_DIR" "$(dirname "$ZOOPIDFILE")"
  local log="$ZOO_LOG_FILE"
  log="${log:-zookeeper-${USER:-$(id -un 2>/dev/null)}-server-$(hostname).out}"
  case "$log" in /*) ;; *) log="${ZOO_LOG_DIR}/${log}" ;; esac

  # A server without a pid file could not be stopped.
  if ! : >"$ZOOPIDFILE"; then echo "FAILED TO WRITE PID"; exit 1; fi

  # Node undoes `nohup` until the server has set its own handlers, and it obeys Ctrl-C even in the
  # background. In a session of its own, the server gets no signal from this terminal. The log is
  # continued, because its end may explain why the server needs a start.
  local detach=nohup
  if command -v setsid >/dev/null; then detach=setsid; fi
  "$detach" "${COMMAND[@]}" >>"$log" 2>&1 </dev/null &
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
  needs_data_dir
  printf 'Stopping zookeeper ... '
  if [ ! -f "$ZOOPIDFILE" ]; then
    echo "no zookeeper to stop (could not find file $ZOOPIDFILE)"
    return
  fi

  # Whoever has called this may send another SIGTERM next, as systemd does, which would cut a clean
  # stop short. Or it may copy the files, or start a new server on them.
  local pid deadline=$((SECONDS + STOP_TIMEOUT_SECONDS))
  pid="$(cat "$ZOOPIDFILE")"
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

# The part after the last `;` of this server's own line, in zoo.cfg or in the file that it names.
own_client_address() {
  local id line
  id="$(cat "${DATADIR}/myid" 2>/dev/null || echo '[0-9]*')"
  line="$(setting "server\.$id")"
  line="${line:-$(setting "server\.$id" "$(setting dynamicConfigFile)")}"
  case "$line" in *\;*) echo "${line##*;}" ;; esac
}

# ask HOST PORT SSL WORD sends a four-letter word to the server and prints the answer.
ask() {
  if [ "$3" = true ]; then
    printf '%s' "$4" |
      timeout 5 openssl s_client -quiet -connect "$1:$2" $CLIENT_SSL_OPTIONS 2>/dev/null
  else
    timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf %s "$2" >&3 && cat <&3' \
      "${1//[][]/}" "$2" "$4" 2>/dev/null
  fi
}

status() {
  local port host own ssl=false answer
  own="$(own_client_address)"
  port="$(setting clientPort)"
  host="$(setting clientPortAddress)"
  if [ -z "$port" ] && [ -n "$own" ]; then
    port="${own##*:}"
    case "$own" in *:*) host="${own%:*}" ;; esac
  fi
  if [ -z "$port" ] || [ "$port" = 0 ]; then
    port="$(setting secureClientPort)"
    host="$(setting secureClientPortAddress)"
    ssl=true
  fi
  if [ -z "$port" ]; then
    echo "Client port not found in $ZOOCFG. The server may be listening to no client."
    exit 1
  fi

  case "$host" in '' | 0.0.0.0 | '[::]' | ::) host=localhost ;; esac
  echo "Client port found: $port. Client address: $host. Client SSL: $ssl."

  answer="$(ask "$host" "$port" "$ssl" srvr | grep Mode)"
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
    ;;
esac
