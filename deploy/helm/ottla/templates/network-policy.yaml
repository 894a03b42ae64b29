{{- if eq (include "ottla.networkPolicy" .) "own" -}}
{{- $policy := .Values.networkPolicy | default dict -}}
{{- $nodes := include "ottla.selector" . | fromYaml -}}
{{- $release := omit $nodes "app.kubernetes.io/component" -}}
{{- $clientPorts := list 9092 -}}
{{- if .Values.console.enabled }}{{ $clientPorts = append $clientPorts 8080 }}{{ end -}}
{{- if .Values.registry.enabled }}{{ $clientPorts = append $clientPorts 8081 }}{{ end -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "ottla.metadata" (dict "root" .) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- toYaml $nodes | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- /* The Job before an upgrade asks the nodes whether they are ready, and removes nodes as one of them. */}}
    - from:
        - podSelector:
            matchLabels: {{- toYaml $release | nindent 14 }}
            matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [node, scale-down]}]
    {{- with $policy.internal }}
    - ports: [{port: 9093}, {port: 9094}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    - ports:
        {{- range $clientPorts }}
        - {port: {{ . }}}
        {{- end }}
      {{- with $policy.clients }}
      from: {{- append . (dict "podSelector" (dict "matchLabels" $release)) | toYaml | nindent 8 }}
      {{- end }}
    {{- /* Probes come from the pod's own Kubernetes node, which no NetworkPolicy keeps out. */}}
    - ports: [{port: 9404}]
      {{- with $policy.metrics }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- /*
    All other ports stay open: that of the external Services, and those of sidecars. A network plugin that ignores endPort
    opens only the first port of a range, so the ports that we know are also listed one by one.
    */}}
    - ports:
        {{- $guarded := concat $clientPorts (list 9093 9094 9404) | sortAlpha }}
        {{- $first := 1 }}
        {{- range append $guarded "65536" }}
        {{- if lt $first (int .) }}
        - {port: {{ $first }}, endPort: {{ sub (int .) 1 }}}
        {{- end }}
        {{- $first = add1 (int .) | int }}
        {{- end }}
        {{- if ne .Values.external.type "none" }}
        - {port: 9095}
        {{- end }}
        {{- range concat .Values.extraInitContainers .Values.extraContainers }}
        {{- range .ports }}
        {{- if not (has (int .containerPort | toString) $guarded) }}
        - {port: {{ int .containerPort }}}
        {{- end }}
        {{- end }}
        {{- end }}
        - {protocol: UDP}
{{- end }}
