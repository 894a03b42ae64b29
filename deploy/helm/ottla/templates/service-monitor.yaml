{{- if .Values.serviceMonitor.enabled -}}
{{- /* The alerts and the dashboard expect one job for each cluster, with "ottla" in its name. */ -}}
{{- $job := printf "ottla/%s/%s" .Release.Namespace (include "ottla.name" .) -}}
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
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
{{- /* Some collectors install ServiceMonitor without PrometheusRule. */}}
{{- if .Capabilities.APIVersions.Has "monitoring.coreos.com/v1/PrometheusRule" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "ottla.metadata" (dict "root" . "labels" .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  groups:
    - name: {{ quote $job }}
      rules:
        {{- /* A Pending pod has no `up` series. Only the chart knows how many there should be before the first one runs. */}}
        - alert: OttlaPodsMissing
          expr: (count(up{job={{ quote $job }}}) or vector(0)) < {{ int .Values.replicas }}
          for: 5m
          labels: {severity: critical, job: {{ quote $job }}}
          annotations:
            summary: Prometheus finds only {{ "{{ $value }}" }} of the {{ int .Values.replicas }} pods of {{ $job }}.
            description: >-
              `kubectl describe pod` says why a pod is Pending. If all pods run, check that Prometheus selects the
              ServiceMonitor. Do not stop another pod until all are back.
{{- end }}
{{- end }}
