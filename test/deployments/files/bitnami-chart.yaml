# The user, command, variables, probes and volumes that Bitnami's chart gives a server.
kind: StatefulSet
metadata: { name: zk }
spec:
  serviceName: zk-headless
  replicas: 1
  template:
    spec:
      securityContext: { fsGroup: 1001 }
      containers:
        - image: zoetrope:bitnami
          securityContext: { runAsUser: 1001, runAsGroup: 1001, readOnlyRootFilesystem: true }
          command:
            [
              bash,
              -ec,
              'pod="$(hostname -s)"; export ZOO_SERVER_ID=$((${pod##*-} + 1)); exec /entrypoint.sh /run.sh',
            ]
          env:
            - { name: ZOO_DATA_LOG_DIR, value: "" }
            - { name: ZOO_PORT_NUMBER, value: "2181" }
            - { name: ZOO_4LW_COMMANDS_WHITELIST, value: "srvr, mntr, ruok" }
            - { name: ZOO_SERVERS, value: "zk-0.zk-headless:2888:3888::1 " }
            - { name: ZOO_ENABLE_AUTH, value: "no" }
            - { name: ZOO_HEAP_SIZE, value: "1024" }
            - { name: ZOO_LOG_LEVEL, value: ERROR }
            - { name: ALLOW_ANONYMOUS_LOGIN, value: "yes" }
            # Kubernetes adds these for a service.
            - { name: ZOOKEEPER_PORT_2181_TCP, value: "tcp://10.96.0.7:2181" }
            - { name: ZOOKEEPER_SERVICE_PORT_TCP_CLIENT_TLS, value: "3181" }
          readinessProbe:
            exec:
              {
                command:
                  [/bin/bash, -ec, ZOO_HC_TIMEOUT=3 /opt/bitnami/scripts/zookeeper/healthcheck.sh],
              }
          volumeMounts:
            - { name: data, mountPath: /bitnami/zookeeper }
