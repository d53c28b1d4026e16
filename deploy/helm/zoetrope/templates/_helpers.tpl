{{/* The name of the StatefulSet and of the clients' Service, and the prefix of all other names. */}}
{{- define "zoetrope.name" -}}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride }}
{{- else }}
{{- .Release.Name }}{{ if not (contains "zoetrope" .Release.Name) }}-zoetrope{{ end }}
{{- end }}
{{- end }}

{{/* The image. Without toJson, Helm would write a tag that is a large number as 2e+07. */}}
{{- define "zoetrope.image" -}}
{{- with dig "imageRegistry" "" (.Values.global | default dict) }}{{ . }}/{{ end }}
{{- .Values.image.repository }}:{{ toJson .Values.image.tag | trimAll "\"" }}
{{- end }}

{{/* A value of `settings` as it stands in zoo.cfg. Blanks would separate it from the next line. */}}
{{- define "zoetrope.value" -}}
{{- if kindIs "string" . }}{{ regexReplaceAll ", +" . "," }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* The names under which the servers reach each other, separated by blanks. */}}
{{- define "zoetrope.hosts" -}}
{{- $name := include "zoetrope.name" . }}
{{- range $pod := until (add .Values.servers .Values.observers | int) }}
{{- if $pod }} {{ end }}{{ $name }}-{{ $pod }}.{{ $name }}-servers
{{- end }}
{{- end }}

{{/* The `server.N` lines. They have no client port, so that turning TLS on does not change them. */}}
{{- define "zoetrope.members" -}}
{{- range $pod, $host := include "zoetrope.hosts" . | splitList " " }}
server.{{ add1 $pod }}={{ $host }}:2888:3888{{ if ge $pod (int $.Values.servers) }}:observer{{ end }}
{{- end }}
{{- end }}

{{/* The smallest size that this release can get: 1 for a standalone server, and otherwise 3. */}}
{{- define "zoetrope.fewestServers" -}}
{{- min .Values.servers 3 }}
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

{{- if include "zoetrope.hasPlainPort" . }}
clientPort=2181
{{- end }}

{{- if .Values.sessions.secret }}
zoetrope.sessionSecretFile=/secret/session-secret
{{- end }}

{{- if .Values.monitoring.metrics }}
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
{{- end }}

{{- if .Values.tls.secret }}
secureClientPort=2281
ssl.clientAuth={{ .Values.tls.clientAuth }}
ssl.keyStore.location=/tls/tls-combined.pem
ssl.trustStore.location=/tls/ca.crt
sslQuorum=true
ssl.quorum.allowReverseDnsLookup=true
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

{{- range $key, $value := .Values.settings }}
{{ $key }}={{ include "zoetrope.value" $value }}
{{- end }}
{{- end }}
