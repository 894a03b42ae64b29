{{- if (.Values.mirror).source -}}
{{- $mirror := .Values.mirror -}}
{{- /* With --reuse-values, the release of an earlier chart lacks the defaults of values.yaml. */}}
{{- $settings := dict
  "source" $mirror.source
  "name" ($mirror.name | default "default")
  "hasSourceConfig" (empty $mirror.existingSecret | not)
  "arguments" ($mirror.arguments | default list)
-}}
{{- $secrets := include "ottla.checksum" . -}}
{{- with $mirror.existingSecret }}{{ $secrets = print $secrets (include "ottla.storedData" (list $ .)) }}{{ end -}}
{{- $selector := set (include "ottla.selector" . | fromYaml) "app.kubernetes.io/component" "mirror" -}}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "ottla.metadata" (dict "root" . "suffix" "-mirror" "component" "mirror") | nindent 2 }}
spec:
  {{- /* A mirror fences the previous one when it starts, so two pods would end each other in turn. */}}
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ottla.labels" (dict "root" . "component" "mirror") | nindent 8 }}
      annotations:
        ottla/settings: {{ include "ottla.settings" . | quote }}
        ottla/live-settings: {{ include "ottla.liveSettings" . | quote }}
        ottla/mirror-arguments: {{ toJson $settings | quote }}
        checksum/secrets: {{ sha256sum $secrets | quote }}
        {{- with $mirror.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "ottla.podFields" . | nindent 6 }}
      serviceAccountName: {{ include "ottla.serviceAccount" . | quote }}
      containers:
        - name: mirror
          {{- include "ottla.containerFields" (list . "mirror") | nindent 10 }}
          resources: {{- $mirror.resources | default dict | toYaml | nindent 12 }}
          {{- with $mirror.extraEnv }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            {{- include "ottla.adminMounts" $mirror | nindent 12 }}
            {{- if $mirror.existingSecret }}
            - {name: source, mountPath: /etc/ottla/source, readOnly: true}
            {{- end }}
      volumes:
        {{- include "ottla.adminVolumes" (list . "mirror") | nindent 8 }}
        {{- with $mirror.existingSecret }}
        - {name: source, secret: {secretName: {{ quote . }}}}
        {{- end }}
{{- end }}
