apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (dict "root" . "suffix" "-headless" "component" "headless") | nindent 2 }}
spec:
  clusterIP: None
  {{- /* Nodes must find each other before they are ready, and while they wait to stop. */}}
  publishNotReadyAddresses: true
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: tcp-client, port: 9092, targetPort: client}
    - {name: tcp-controller, port: 9093, targetPort: controller}
    - {name: tcp-internal, port: 9094, targetPort: internal}
    - {name: http, port: 9404, targetPort: http}
---
apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (dict "root" . "component" "client") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: tcp-client, port: 9092, targetPort: client}
    {{- if .Values.registry.enabled }}
    - {name: https-registry, port: 8081, targetPort: registry}
    {{- end }}
{{- if .Values.console.enabled }}
---
apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (dict "root" . "suffix" "-console" "component" "console") | nindent 2 }}
spec:
  {{- /* A session belongs to one node. Affinity by address would not work behind a proxy. */}}
  selector: {{- include "ottla.selector" . | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ include "ottla.name" . }}-0
  ports:
    - {name: https-console, port: 8080, targetPort: console}
{{- end }}
{{- $external := .Values.external }}
{{- if ne $external.type "none" }}
{{- range $id := until (int .Values.replicas) }}
---
apiVersion: v1
kind: Service
metadata: {{- include "ottla.metadata" (dict "root" $ "suffix" (printf "-%d-external" $id) "component" "external") | nindent 2 }}
  {{- with $external.annotations }}
  annotations:
    {{- range $name, $text := . }}
    {{ quote $name }}: {{ replace "{id}" (toString $id) $text | quote }}
    {{- end }}
  {{- end }}
spec:
  type: {{ $external.type }}
  externalTrafficPolicy: {{ $external.externalTrafficPolicy }}
  {{- /* A node leads partitions before it is ready, and while it waits to stop. */}}
  publishNotReadyAddresses: true
  {{- with $external.loadBalancerClass }}
  loadBalancerClass: {{ quote . }}
  {{- end }}
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  selector: {{- include "ottla.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ include "ottla.name" $ }}-{{ $id }}
  ports:
    - name: tcp-external
      port: {{ int $external.port }}
      targetPort: external
      {{- with $external.firstNodePort }}
      nodePort: {{ add (int .) $id }}
      {{- end }}
{{- end }}
{{- end }}
