#!/usr/bin/env bash
# The scripts that start the server in Bitnami's image (run.sh) and in Confluent's (run, or configure and then launch).
export ZOETROPE_IMAGE=confluent
case "$(basename "$0")" in
  run.sh) ZOETROPE_IMAGE=bitnami ;;
  configure) exec zoetrope container >/dev/null ;;
  launch) export ZOETROPE_CONFIGURED=yes ;;
esac
exec /docker-entrypoint.sh zkServer.sh start-foreground "$@"
