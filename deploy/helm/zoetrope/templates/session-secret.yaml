{{- if not .Values.sessions.secret }}
{{- $name := include "zoetrope.name" . }}
{{- /* An upgrade keeps the secret, because a new one would end all sessions. */}}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (printf "%s-sessions" $name) -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-sessions
  labels: { app: {{ $name }} }
  # The sessions are in the volumes, which outlive the release too.
  annotations: { helm.sh/resource-policy: keep }
data:
  session-secret: {{ dig "data" "session-secret" (randAlphaNum 64 | b64enc) $existing | quote }}
{{- end }}
