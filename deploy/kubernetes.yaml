# Three servers on three nodes. Clients connect to zoetrope:2181.
#   kubectl create secret generic zoetrope --from-literal=session-secret="$(openssl rand -hex 32)"
#   kubectl apply -f deploy/kubernetes.yaml
# For a trial on fewer nodes, remove the affinity.
#
# Generated from the Helm chart by: UPDATE=1 npx vitest run test/deployments/helm
---
# Source: zoetrope/templates/disruption-budget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zoetrope
  labels: { app: zoetrope }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: zoetrope }

---
# Source: zoetrope/templates/diagnostic-mode.yaml
# A container reads this at its start. It is not part of the StatefulSet, so that a change does not
# restart the healthy pods.
apiVersion: v1
kind: ConfigMap
metadata:
  name: zoetrope-diagnostic-mode
  labels: { app: zoetrope }
data:
  # The numbers of the pods that run without a server, separated by spaces.
  pods: ""

---
# Source: zoetrope/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: zoetrope
  labels: { app: zoetrope }
spec:
  selector: { app: zoetrope }
  ports:
    - { name: client, port: 2181 }
---
# Source: zoetrope/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: zoetrope-servers
  labels: { app: zoetrope }
spec:
  clusterIP: None
  # Servers become ready only after they have found each other.
  publishNotReadyAddresses: true
  selector: { app: zoetrope }
  ports:
    - { name: quorum, port: 2888 }
    - { name: election, port: 3888 }
    - { name: metrics, port: 7000 }

---
# Source: zoetrope/templates/stateful-set.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zoetrope
  labels: { app: zoetrope }
spec:
  serviceName: zoetrope-servers
  replicas: 3
  # The first pod cannot serve alone. An update still replaces one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: zoetrope }
  template:
    metadata:
      labels:
        app: zoetrope
        app.kubernetes.io/instance: zoetrope
        app.kubernetes.io/name: zoetrope
      annotations:
        zoetrope/voters: "3"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        fsGroup: 1000
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      # Two servers on one node would fail together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: zoetrope }
      volumes:
        - name: secret
          secret:
            secretName: "zoetrope"
            defaultMode: 0440
      containers:
        - name: zoetrope
          image: "zoetrope:latest"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 1Gi
          command: [/usr/local/lib/zoetrope-image/pod.sh, run]
          env:
            # The log must be on the persistent volume too; the image would put it into /datalog.
            - name: ZOO_DATA_LOG_DIR
              value: /data
            - name: DIAGNOSTIC_PODS
              valueFrom:
                configMapKeyRef: { name: zoetrope-diagnostic-mode, key: pods }
            - name: ZOO_SERVERS
              value: >-
                server.1=zoetrope-0.zoetrope-servers:2888:3888
                server.2=zoetrope-1.zoetrope-servers:2888:3888
                server.3=zoetrope-2.zoetrope-servers:2888:3888
            - name: ZOO_CFG_EXTRA
              value: >-
                quorumListenOnAllIPs=true
                autopurge.purgeInterval=1
                4lw.commands.whitelist=srvr,mntr,ruok
                clientPort=2181
                zoetrope.sessionSecretFile=/secret/session-secret
                metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
          ports:
            - { name: client, containerPort: 2181 }
            - { name: quorum, containerPort: 2888 }
            - { name: election, containerPort: 3888 }
            - { name: admin, containerPort: 8080 }
            - { name: metrics, containerPort: 7000 }
          # This gives the nodes time to take the pod out of the Service. Otherwise the server's
          # clients could reconnect to the address of a pod that is gone, and get no answer.
          lifecycle:
            preStop:
              exec: { command: [sleep, "5"] }
          readinessProbe:
            exec: { command: [/usr/local/lib/zoetrope-image/pod.sh, ready] }
            periodSeconds: 5
            timeoutSeconds: 15
          livenessProbe:
            exec: { command: [/usr/local/lib/zoetrope-image/pod.sh, live] }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
  volumeClaimTemplates:
    - metadata:
        name: data
        # Kubernetes refuses to change this, and so refuses to go from or to a standalone server.
        annotations: { zoetrope/servers: "3" }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
