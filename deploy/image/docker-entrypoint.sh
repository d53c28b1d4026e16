#!/usr/bin/env bash
# The entry point of all three images. It prepares the server's files (src/cli/container), and then
# runs the command.
set -e

case "$(basename -- "${1:-zkServer.sh}") $2" in
  # These prepare by themselves.
  "run.sh "* | "entrypoint.sh "* | "docker-entrypoint.sh "*) exec "$@" ;;
  "zkServer.sh start"* | "zkServer.sh ") prepared="$(zoetrope container)" ;;
  *) prepared="$(zoetrope container --only-official)" ;;
esac
eval "$prepared"

if [ $# = 0 ]; then set -- zkServer.sh start-foreground; fi
if [ -z "$ZOETROPE_RUN_AS" ] || [ "$(basename -- "$1")" != zkServer.sh ]; then exec "$@"; fi
exec setpriv --reuid="${ZOETROPE_RUN_AS%:*}" --regid="${ZOETROPE_RUN_AS#*:}" --clear-groups "$@"
