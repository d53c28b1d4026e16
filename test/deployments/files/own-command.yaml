# The official image as manifests for ClickHouse use it: a command writes the settings, and the volume is elsewhere.
kind: StatefulSet
metadata: { name: zk }
spec:
  serviceName: zks
  replicas: 1
  template:
    spec:
      securityContext: { runAsUser: 1000, fsGroup: 1000 }
      containers:
        - image: zoetrope
          env: [{ name: STORE, value: /var/lib/zookeeper }]
          command:
            - bash
            - -euc
            - |
              printf '%s\n' clientPort=2181 tickTime=$ZOO_TICK_TIME dataDir=$STORE/data dataLogDir=$STORE/log >/conf/zoo.cfg
              mkdir -p $STORE/data $STORE/log
              chown -R zookeeper $STORE/data $STORE/log "$ZOO_CONF_DIR"
              exec zkServer.sh start-foreground
          volumeMounts: [{ name: data, mountPath: /var/lib/zookeeper }]
