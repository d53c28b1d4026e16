#!/usr/bin/env bash
# Stands in for the scripts that start the server in Bitnami's image (run.sh) and in Confluent's
# (run, or configure and then launch).
case "$(basename "$0")" in
  configure) exec zoetrope container >/dev/null ;;
  launch) export ZOETROPE_CONFIGURED=yes ;;
esac
exec bash /usr/local/lib/zoetrope-image/docker-entrypoint.sh zkServer.sh start-foreground "$@"
