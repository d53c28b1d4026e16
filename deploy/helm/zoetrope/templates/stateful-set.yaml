{{- $name := include "zoetrope.name" . }}
{{- $hasPlainPort := include "zoetrope.hasPlainPort" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  serviceName: {{ $name }}-servers
  replicas: {{ add .Values.servers .Values.observers }}
  # The first pod cannot serve alone. An update still replaces one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      labels:
        app: {{ $name }}
        {{- $standard := dict "app.kubernetes.io/name" "zoetrope" }}
        {{- $_ := set $standard "app.kubernetes.io/instance" .Release.Name }}
        {{- merge (dict) .Values.podLabels $standard | toYaml | nindent 8 }}
      annotations:
        {{- /* size-checks.yaml reads this at the next upgrade. */}}
        {{- $size := dict "zoetrope/voters" (toString .Values.servers) }}
        {{- merge $size .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- with .Values.podSecurityContext }}
      securityContext: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- $selector := dict "labelSelector" (dict "matchLabels" (dict "app" $name)) }}
        {{- range . }}
        - {{ merge (dict) . $selector | toJson }}
        {{- end }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      # Two servers on one node would fail together.
      affinity:
        podAntiAffinity:
          {{- if eq .Values.separateNodes "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: {{ $name }} }
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: {{ $name }} }
          {{- end }}
      {{- $hasSecrets := or .Values.sessions.secret .Values.tls.secret .Values.logins.secret }}
      {{- if or $hasSecrets .Values.superUser.secret .Values.extraVolumes }}
      volumes:
      {{- end }}
        {{- with .Values.sessions.secret }}
        - name: secret
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.tls.secret }}
        - name: tls
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.logins.secret }}
        - name: logins
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.superUser.secret }}
        - name: super-user
          secret:
            secretName: {{ quote . }}
            items: [{ key: password, path: password }]
            defaultMode: 0440
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
      containers:
        - name: zoetrope
          image: {{ include "zoetrope.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          command: [/usr/local/lib/zoetrope-image/pod.sh, run]
          env:
            # The log must be on the persistent volume too; the image would put it into /datalog.
            - name: ZOO_DATA_LOG_DIR
              value: /data
            - name: DIAGNOSTIC_PODS
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-diagnostic-mode, key: pods }
            - name: ZOO_SERVERS
              value: >-
                {{- include "zoetrope.members" . | trim | nindent 16 }}
            - name: ZOO_CFG_EXTRA
              value: >-
                {{- /* Kubernetes expands $(NAME) in a variable, and turns $$ into $. */}}
                {{- include "zoetrope.settings" . | replace "$" "$$" | nindent 16 }}
            {{- if eq .Values.logFormat "json" }}
            - { name: ZOETROPE_LOG_FORMAT, value: json }
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            {{- if $hasPlainPort }}
            - { name: client, containerPort: 2181 }
            {{- end }}
            {{- if .Values.tls.secret }}
            - { name: client-tls, containerPort: 2281 }
            {{- end }}
            - { name: quorum, containerPort: 2888 }
            - { name: election, containerPort: 3888 }
            - { name: admin, containerPort: 8080 }
            {{- if .Values.monitoring.metrics }}
            - { name: metrics, containerPort: 7000 }
            {{- end }}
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
            {{- if .Values.sessions.secret }}
            - { name: secret, mountPath: /secret, readOnly: true }
            {{- end }}
            {{- if .Values.tls.secret }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
            {{- if .Values.logins.secret }}
            - { name: logins, mountPath: /logins, readOnly: true }
            {{- end }}
            {{- if .Values.superUser.secret }}
            - { name: super-user, mountPath: /super-user, readOnly: true }
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        # Kubernetes refuses to change this, and so refuses to go from or to a standalone server.
        annotations: { zoetrope/servers: {{ include "zoetrope.fewestServers" . | quote }} }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
