{{- include "ottla.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ottla.metadata" (dict "root" .) | nindent 2 }}
data:
  live.json: {{ include "ottla.liveSettings" . | quote }}
