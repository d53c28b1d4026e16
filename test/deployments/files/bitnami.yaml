# Bitnami's image, with logins of clients and of servers.
x-variables: &variables
  ZOO_ENABLE_AUTH: "yes"
  ZOO_SERVER_USERS: kafka,solr
  ZOO_SERVER_PASSWORDS_FILE: /run/secrets/passwords
  ZOO_CLIENT_USER: solr
  ZOO_CLIENT_PASSWORD: second
  ZOO_TLS_QUORUM_CLIENT_AUTH: none
  ZOO_ENABLE_QUORUM_AUTH: "yes"
  ZOO_QUORUM_SERVER_USERS: peer
  ZOO_QUORUM_SERVER_PASSWORDS: a"b\c
  ZOO_QUORUM_LEARNER_USER: peer
  ZOO_QUORUM_LEARNER_PASSWORD: a"b\c
volumes: { one: {}, two: {}, three: {} }
services:
  zk1:
    image: zoetrope:bitnami
    environment:
      {
        <<: *variables,
        ZOO_SERVER_ID: 1,
        ZOO_SERVERS: "0.0.0.0:2888:3888,zk2:2888:3888,zk3:2888:3888",
      }
    volumes: ["one:/bitnami", "./passwords:/run/secrets/passwords:ro"]
  zk2:
    image: zoetrope:bitnami
    environment:
      {
        <<: *variables,
        ZOO_SERVER_ID: 2,
        ZOO_SERVERS: "zk1:2888:3888,0.0.0.0:2888:3888,zk3:2888:3888",
      }
    volumes: ["two:/bitnami/zookeeper", "./passwords:/run/secrets/passwords:ro"]
  zk3:
    image: zoetrope:bitnami
    user: "1001"
    environment:
      {
        <<: *variables,
        ZOO_SERVER_ID: 3,
        ZOO_SERVERS: "zk1:2888:3888,zk2:2888:3888,0.0.0.0:2888:3888",
      }
    volumes: ["three:/bitnami/zookeeper", "./passwords:/run/secrets/passwords:ro"]
