{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "ottla.metadata" (dict "root" . "labels" .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- set (include "ottla.selector" . | fromYaml) "app.kubernetes.io/component" "headless" | toYaml | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ quote .Values.serviceMonitor.interval }}
      authorization:
        credentials: {name: {{ include "ottla.authSecret" . | quote }}, key: metrics-token}
      {{- /* The alerts and the dashboard expect one job for each cluster, with "ottla" in its name. */}}
      relabelings:
        - {action: replace, targetLabel: job, replacement: "ottla/{{ .Release.Namespace }}/{{ include "ottla.name" . }}"}
{{- end }}
