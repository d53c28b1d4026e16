{{- if .Values.networkPolicy }}
{{- $name := include "zoetrope.name" . -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  podSelector:
    matchLabels: { app: {{ $name }} }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app: {{ $name }} }
    # A name that the pods do not declare opens no port.
    - ports: [{ port: client }, { port: client-tls }, { port: metrics }]
{{- end }}
