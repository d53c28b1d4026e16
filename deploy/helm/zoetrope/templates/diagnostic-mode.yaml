{{- $name := include "zoetrope.name" . -}}
# A container reads this at its start. It is not part of the StatefulSet, so that a change does not
# restart the healthy pods.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-diagnostic-mode
  labels: { app: {{ $name }} }
data:
  # The numbers of the pods that run without a server, separated by spaces.
  pods: {{ join " " .Values.diagnosticMode.pods | quote }}
