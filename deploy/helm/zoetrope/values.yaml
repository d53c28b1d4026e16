# The number of servers that vote: 1, 3, 5 or 7. An upgrade can go between 3 and 5, and between 5
# and 7. NEVER go between 3 and 7 in one step: three servers are no quorum of seven. `helm upgrade`
# rejects that, but `helm template`, Argo CD and `helm rollback` do not know the old size.
servers: 3

# Further servers, which serve clients but do not vote. They need `servers` to be 3 or more.
observers: 0

# The name of the StatefulSet and of the clients' Service. If empty, it is that of the release.
fullnameOverride: ""

# Built from the target `official` of deploy/Containerfile.
image:
  repository: zoetrope
  tag: latest
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# One volume for each server, with its snapshots and its log. It stays after `helm uninstall`.
storage:
  size: 10Gi
  # Empty for the cluster's default; `-` for volumes without a class.
  className: ""

# See docs/guide/sizing.md. A limit on the CPU would pause the server.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 1Gi }

tls:
  # The name of a Secret with the keys `tls-combined.pem` (private key and certificate) and
  # `ca.crt`. With it, the servers use TLS between each other, and for clients on port 2281.
  secret: ""
  # Whether clients must show a certificate: need, want or none.
  clientAuth: need
  # Whether port 2181 stays open for clients without TLS.
  keepPlainPort: false

logins:
  # The name of a Secret whose key `users` has one line `user=password` for each SASL user.
  secret: ""
  # Whether clients that do not authenticate are rejected. This applies only if there is a Secret.
  required: true

superUser:
  # The name of a Secret with the key `password`. A client that sends `addauth digest super:PASSWORD`
  # then bypasses all ACLs.
  secret: ""

sessions:
  # The name of a Secret with the key `session-secret`, from which the passwords of sessions are
  # derived. Without it, the ensemble generates a secret. Adding the Secret later ends no session.
  # Changing or removing it ends those that were created with it.
  secret: ""

monitoring:
  # Metrics for Prometheus on port 7000.
  metrics: true
  # For the Prometheus operator.
  serviceMonitor:
    enabled: false
    interval: 30s
    # The labels by which your Prometheus selects its ServiceMonitors.
    labels: {}

# Lets Kubernetes evict only one server at a time.
disruptionBudget: true

# Two servers on one node would fail together. Choose `preferred` for a trial on fewer nodes.
separateNodes: required

# A pod serves for 5 s more while it leaves the Service, and its server then stops within 2.5 s. If
# it hangs, Kubernetes kills it after this time, which includes those 5 s.
terminationGracePeriodSeconds: 30

diagnosticMode:
  # The numbers of pods that start without their server, so that you can work on their files. See
  # "Repair a pod" in deploy/README.md.
  pods: []

# More lines of zoo.cfg, such as `maxClientCnxns: 200`. They replace the chart's own. A value
# cannot contain blanks, except after the commas of a list.
settings: {}

# Lets other pods reach only the ports for clients and metrics. This closes the ports between the
# servers, and the admin port 8080.
networkPolicy: false

# `text`, or `json` for one object per line.
logFormat: text

# As in a pod's specification, such as `[{ name: ZOETROPE_LOG_LEVEL, value: debug }]`.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

serviceAnnotations: {}
nodeSelector: {}
# For example, to spread the servers over zones. The chart adds the labelSelector.
topologySpreadConstraints: []
priorityClassName: ""
podLabels: {}
tolerations: []
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  seccompProfile: { type: RuntimeDefault }
