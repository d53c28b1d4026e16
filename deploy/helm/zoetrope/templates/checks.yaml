{{- /* Refuses values that would lose data or have no effect. This file creates no object. */}}
{{- $name := include "zoetrope.name" . }}

{{- /* Kubernetes appends 11 characters to make a label, which may have 63. */}}
{{- if gt (len $name) 52 }}
{{- fail (printf "The name %s has more than 52 characters. Choose a shorter one." $name) }}
{{- end }}

{{- if and .Values.observers (eq (int .Values.servers) 1) }}
{{- fail "A standalone server cannot have observers. Set servers to 3 or more." }}
{{- end }}

{{- $podCount := add .Values.servers .Values.observers }}
{{- range .Values.diagnosticMode.pods }}
{{- if ge (int .) $podCount }}
{{- fail (cat "diagnosticMode.pods names the pod" . "but the last pod is" (sub $podCount 1)) }}
{{- end }}
{{- end }}

{{- $members := "(server|group|weight)\\..*|peerType|reconfigEnabled|dynamicConfigFile" }}
{{- $places := "data(Log)?Dir|(secureC|c)lientPort(Address)?|metricsProvider\\.https?(Port|Host)" }}
{{- $probes := "admin\\.(enableServer|serverPort|serverAddress|forceHttps|commandURL)" }}
{{- range $key, $value := .Values.settings }}
{{- if not (regexMatch "^\\S+$" (include "zoetrope.value" $value)) }}
{{- fail (cat "The value of" $key "in settings must not be empty or contain blanks.") }}
{{- end }}
{{- if regexMatch (printf "^(zookeeper\\.)?(%s|%s|%s)$" $members $places $probes) $key }}
{{- fail (cat
  "Remove" $key "from settings: the chart decides the members, the directories and the ports.") }}
{{- end }}
{{- if and $.Values.superUser.secret (contains "DigestAuthenticationProvider." $key) }}
{{- fail (cat "Remove" $key "from settings: it would conflict with superUser.secret.") }}
{{- end }}
{{- end }}

{{- range .Values.extraEnv }}
{{- if regexMatch "^(ZOO_.*|ZOOCFG(DIR)?|ZOETROPE_(IMAGE|CONFIG_LINK)|HOSTNAME)$" .name }}
{{- fail (cat "Remove" .name "from extraEnv: the chart writes zoo.cfg. Use settings instead.") }}
{{- end }}
{{- end }}

{{- range .Values.extraVolumes }}
{{- if has .name (list "data" "secret" "tls" "logins" "super-user") }}
{{- fail (cat "Give the volume" .name "in extraVolumes another name: the chart uses this one.") }}
{{- end }}
{{- end }}

{{- range .Values.extraVolumeMounts }}
{{- if regexMatch "^/(data|conf|secret|tls|logins|super-user|dev/shm)(/|$)" (clean .mountPath) }}
{{- fail (cat "Choose another path than" .mountPath "in extraVolumeMounts: the chart uses it.") }}
{{- end }}
{{- end }}

{{- if hasKey .Values.podLabels "app" }}
{{- fail "Remove app from podLabels: the chart finds its pods by that label." }}
{{- end }}

{{- if and .Values.monitoring.serviceMonitor.enabled (not .Values.monitoring.metrics) }}
{{- fail "monitoring.serviceMonitor needs monitoring.metrics=true." }}
{{- end }}
