#!/usr/bin/env bash
# The script that starts the server in Bitnami's image (run.sh) and in Confluent's (run, launch).
case "$0" in *run.sh) export ZOETROPE_IMAGE=bitnami ;; *) export ZOETROPE_IMAGE=confluent ;; esac
exec /docker-entrypoint.sh zkServer.sh start-foreground "$@"
