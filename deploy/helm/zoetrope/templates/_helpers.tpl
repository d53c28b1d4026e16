{{/* The name of the StatefulSet and of the clients' Service, and the prefix of all other names. */}}
{{- define "zoetrope.name" -}}
{{- .Release.Name }}{{ if not (contains "zoetrope" .Release.Name) }}-zoetrope{{ end }}
{{- end }}

{{/* The names under which the servers reach each other, separated by blanks. */}}
{{- define "zoetrope.hosts" -}}
{{- $name := include "zoetrope.name" . }}
{{- range $pod := until (int .Values.servers) }}
{{- if $pod }} {{ end }}{{ $name }}-{{ $pod }}.{{ $name }}-servers
{{- end }}
{{- end }}

{{/* Not empty if clients can connect without TLS. */}}
{{- define "zoetrope.hasPlainPort" -}}
{{- if or (not .Values.tls.secret) .Values.tls.keepPlainPort }}yes{{ end }}
{{- end }}

{{/* The lines of zoo.cfg, except those that list the servers. */}}
{{- define "zoetrope.settings" -}}
quorumListenOnAllIPs=true
autopurge.purgeInterval=1
4lw.commands.whitelist=srvr,mntr,ruok
zoetrope.sessionSecretFile=/secret/session-secret

{{- if .Values.monitoring.metrics }}
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
{{- end }}

{{- if .Values.tls.secret }}
secureClientPort=2281
ssl.clientAuth={{ .Values.tls.clientAuth }}
ssl.keyStore.location=/tls/tls-combined.pem
ssl.trustStore.location=/tls/ca.crt
sslQuorum=true
ssl.quorum.keyStore.location=/tls/tls-combined.pem
ssl.quorum.trustStore.location=/tls/ca.crt
{{- end }}

{{- if .Values.logins.secret }}
zoetrope.sasl.users=/logins/users
{{- if .Values.logins.required }}
enforce.auth.enabled=true
enforce.auth.schemes=sasl
{{- end }}
{{- end }}

{{- /* Without toJson, Helm would write a large number as 1e+06. */}}
{{- range $key, $value := .Values.settings }}
{{ $key }}={{ if kindIs "string" $value }}{{ $value }}{{ else }}{{ toJson $value }}{{ end }}
{{- end }}
{{- end }}
