{{- include "ottla.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ottla.metadata" (dict "root" .) | nindent 2 }}
data:
  pod.json: {{ include "ottla.settings" . | quote }}
