# Three servers on three nodes. Clients connect to zoetrope:2181.
#   kubectl create secret generic zoetrope --from-literal=session-secret="$(openssl rand -hex 32)"
#   kubectl apply -f deploy/kubernetes.yaml
apiVersion: v1
kind: Service
metadata: { name: zoetrope, labels: { app: zoetrope } }
spec:
  selector: { app: zoetrope }
  ports:
    - { name: client, port: 2181 }
---
apiVersion: v1
kind: Service
metadata: { name: zoetrope-servers, labels: { app: zoetrope } }
spec:
  clusterIP: None
  # Also publishes pods that are not ready, because servers become ready only after they have found each other.
  publishNotReadyAddresses: true
  selector: { app: zoetrope }
  ports:
    - { name: quorum, port: 2888 }
    - { name: election, port: 3888 }
    - { name: metrics, port: 7000 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: zoetrope }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: zoetrope } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: zoetrope }
spec:
  serviceName: zoetrope-servers
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: zoetrope } }
  template:
    metadata: { labels: { app: zoetrope } }
    spec:
      automountServiceAccountToken: false
      securityContext:
        {
          runAsNonRoot: true,
          runAsUser: 1000,
          runAsGroup: 1000,
          fsGroup: 1000,
          seccompProfile: { type: RuntimeDefault },
        }
      # Two servers on one node would lose the quorum together. Remove this for a trial on fewer nodes.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {
                topologyKey: kubernetes.io/hostname,
                labelSelector: { matchLabels: { app: zoetrope } },
              }
      volumes:
        - { name: secret, secret: { secretName: zoetrope, defaultMode: 0440 } }
      containers:
        - name: zoetrope
          image: zoetrope
          imagePullPolicy: IfNotPresent
          securityContext:
            {
              allowPrivilegeEscalation: false,
              readOnlyRootFilesystem: true,
              capabilities: { drop: [ALL] },
            }
          # See docs/guide/sizing.md. A limit on the CPU would pause the server.
          resources: { requests: { cpu: 500m, memory: 1Gi }, limits: { memory: 1Gi } }
          # The number of the pod, counted from 1, is the server's id.
          command:
            [
              bash,
              -c,
              "export ZOO_MY_ID=$(( ${HOSTNAME##*-} + 1 )); exec /docker-entrypoint.sh zkServer.sh start-foreground",
            ]
          env:
            # The log must be on the persistent volume too; the image would put it into /datalog.
            - name: ZOO_DATA_LOG_DIR
              value: /data
            - name: ZOO_SERVERS
              value: >-
                server.1=zoetrope-0.zoetrope-servers:2888:3888;2181
                server.2=zoetrope-1.zoetrope-servers:2888:3888;2181
                server.3=zoetrope-2.zoetrope-servers:2888:3888;2181
            - name: ZOO_CFG_EXTRA
              value: >-
                quorumListenOnAllIPs=true
                autopurge.purgeInterval=1
                zoetrope.sessionSecretFile=/secret/session-secret
                metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
          ports:
            - { name: client, containerPort: 2181 }
            - { name: quorum, containerPort: 2888 }
            - { name: election, containerPort: 3888 }
            - { name: admin, containerPort: 8080 }
            - { name: metrics, containerPort: 7000 }
          readinessProbe: { httpGet: { path: /readyz, port: admin }, periodSeconds: 5 }
          livenessProbe:
            {
              httpGet: { path: /livez, port: admin },
              periodSeconds: 10,
              timeoutSeconds: 5,
              failureThreshold: 6,
            }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
