# The official image, with anonymous volumes. The last server has another user and a read-only file system.
x-server: &server
  image: zoetrope
  healthcheck: { test: "echo ruok | nc localhost 2181 | grep imok" }
x-variables: &variables
  ZOO_SERVERS: server.1001=zoo1:2888:3888;2181 server.1002=zoo2:2888:3888;2181 server.1003=zoo3:2888:3888;2181
  ZOO_4LW_COMMANDS_WHITELIST: ruok,conf
  SERVER_JVMFLAGS: -Xmx512m -Dzookeeper.snapCount=7000
services:
  zoo1: { <<: *server, environment: { <<: *variables, ZOO_MY_ID: 1001 } }
  zoo2: { <<: *server, environment: { <<: *variables, ZOO_MY_ID: 1002 } }
  zoo3:
    { <<: *server, environment: { <<: *variables, ZOO_MY_ID: 1003 }, user: "4711", read_only: true }
