# Confluent's image, with another port and SASL. The last server is started as by Confluent's chart.
x-server: &server
  image: zoetrope:confluent
  healthcheck: { test: "cub zk-ready localhost:32181 20" }
  volumes: ["./jaas.conf:/etc/kafka/secrets/jaas.conf:ro"]
x-variables: &variables
  ZOOKEEPER_CLIENT_PORT: 32181
  ZOOKEEPER_TICK_TIME: 2000
  ZOOKEEPER_SERVERS: zk1:2888:3888;zk2:2888:3888;zk3:2888:3888
  ZOOKEEPER_AUTH_PROVIDER_SASL: org.apache.zookeeper.server.auth.SASLAuthenticationProvider
  KAFKA_HEAP_OPTS: -Xmx512M
  KAFKA_OPTS: -Djava.security.auth.login.config=file:///etc/kafka/secrets/jaas.conf -Dkafka.secret=third
services:
  zk1: { <<: *server, environment: { <<: *variables, ZOOKEEPER_SERVER_ID: 1 } }
  zk2: { <<: *server, environment: { <<: *variables, ZOOKEEPER_SERVER_ID: 2 }, user: "1000" }
  zk3:
    {
      <<: *server,
      environment: *variables,
      command: [bash, -c, "ZOOKEEPER_SERVER_ID=3 exec /etc/confluent/docker/run"],
    }
