{{- $name := include "zoetrope.name" . }}
{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- merge (dict) .labels (dict "app" $name) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: { app: {{ $name }} }
  endpoints:
    - { port: metrics, interval: {{ .interval }} }
{{- end }}
{{- end }}
