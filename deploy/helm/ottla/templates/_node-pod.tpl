{{/* A hash of the template below. By it, the Job before an upgrade knows which pods will restart. */}}
{{- define "ottla.revision" -}}
{{- include "ottla.nodePod" (list . "") | fromYaml | toJson | sha256sum -}}
{{- end -}}

{{/* The pod template of the StatefulSet. Takes the root and the revision. */}}
{{- define "ottla.nodePod" -}}
{{- $revision := last . }}
{{- with first . }}
{{- $name := include "ottla.name" . }}
{{- $seedSecret := include "ottla.seedSecret" . }}
{{- $usesApi := or (include "ottla.readsNodes" .) (include "ottla.readsServices" .) }}
{{- $hasAuthority := empty .Values.tls.existingSecret }}
{{- $volumes := until (int .Values.persistence.volumes) -}}
metadata:
  labels: {{- merge (include "ottla.selector" . | fromYaml) .Values.podLabels .Values.commonLabels | toYaml | nindent 4 }}
  annotations:
    ottla/settings: {{ include "ottla.settings" . | quote }}
    checksum/secrets: {{ include "ottla.checksum" . | quote }}
    kubectl.kubernetes.io/default-container: ottla
    {{- with .Values.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- include "ottla.podFields" . | nindent 2 }}
  serviceAccountName: {{ include "ottla.serviceAccount" . | quote }}
  terminationGracePeriodSeconds: {{ add (int .Values.shutdown.safeWaitSeconds) (int .Values.shutdown.graceSeconds) }}
  affinity: {{- include "ottla.affinity" . | nindent 4 }}
  {{- if .Values.topologySpreadConstraints }}
  topologySpreadConstraints: {{- toYaml .Values.topologySpreadConstraints | nindent 4 }}
  {{- else if ne .Values.spread.racks "none" }}
  topologySpreadConstraints:
    - topologyKey: {{ quote .Values.rack.label }}
      maxSkew: 1
      whenUnsatisfiable: {{ eq .Values.spread.racks "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
      labelSelector:
        matchLabels: {{- include "ottla.selector" . | nindent 10 }}
  {{- end }}
  initContainers:
    - name: place
      {{- include "ottla.containerFields" (list . "place") | nindent 6 }}
      resources: {{- toYaml .Values.resources | nindent 8 }}
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: NODE_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
        {{- if ne .Values.rack.source "none" }}
        - {name: POD_RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ .Values.rack.label }}']"}}}
        {{- end }}
      volumeMounts:
        - {name: settings, mountPath: /etc/ottla/settings, readOnly: true}
        - {name: identity, mountPath: /etc/ottla/identity}
        {{- if $usesApi }}
        - {name: api, mountPath: /etc/ottla/api, readOnly: true}
        {{- end }}
    {{- with .Values.extraInitContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  containers:
    - name: ottla
      {{- include "ottla.containerFields" (list . "start") | nindent 6 }}
      resources: {{- toYaml .Values.resources | nindent 8 }}
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_CHART_REVISION, value: {{ quote $revision }}}
        - {name: POD_REVISION, valueFrom: {fieldRef: {fieldPath: "metadata.labels['controller-revision-hash']"}}}
        - {name: OTTLA_COMMAND_CONFIG, value: /mnt/shared/config/admin.properties}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with (.Values.tieredStorage).existingSecret }}
      envFrom: [{secretRef: {name: {{ quote . }}}}]
      {{- end }}
      ports:
        - {name: client, containerPort: 9092}
        - {name: controller, containerPort: 9093}
        - {name: internal, containerPort: 9094}
        - {name: http, containerPort: 9404}
        {{- if ne .Values.external.type "none" }}
        - {name: external, containerPort: 9095}
        {{- end }}
        {{- if .Values.registry.enabled }}
        - {name: registry, containerPort: 8081}
        {{- end }}
        {{- if .Values.console.enabled }}
        - {name: console, containerPort: 8080}
        {{- end }}
      {{- /* /livez does not depend on other nodes, so a pod that waits for them is never restarted. */}}
      startupProbe: {{- toYaml .Values.startupProbe | nindent 8 }}
        httpGet: {path: /livez, port: http}
      livenessProbe: {{- toYaml .Values.livenessProbe | nindent 8 }}
        httpGet: {path: /livez, port: http}
      readinessProbe: {{- toYaml .Values.readinessProbe | nindent 8 }}
        httpGet: {path: "/readyz?in-sync", port: http}
      lifecycle:
        preStop:
          exec: {command: [ottla, pod, stop]}
      volumeMounts:
        {{- range $volumes }}
        - {name: {{ include "ottla.volume" . }}, mountPath: /var/lib/kafka/{{ include "ottla.volume" . }}}
        {{- end }}
        - {name: run, mountPath: /mnt/shared/config}
        - {name: tmp, mountPath: /tmp}
        - {name: settings, mountPath: /etc/ottla/settings, readOnly: true}
        {{- /* A node that could write here could choose the addresses in its certificate. */}}
        - {name: identity, mountPath: /etc/ottla/identity, readOnly: true}
        - {name: auth, mountPath: /etc/ottla/auth, readOnly: true}
        - {name: tls, mountPath: /etc/ottla/tls, readOnly: true}
        {{- if .Values.optionsSecret }}
        - {name: options, mountPath: /etc/ottla/options, readOnly: true}
        {{- end }}
        {{- if $seedSecret }}
        - {name: seed, mountPath: /etc/ottla/seed, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- if $hasAuthority }}
    {{- /* The only container with the key of the CA. It opens no port, and reads nothing that the node can write. */}}
    - name: issuer
      {{- include "ottla.containerFields" (list . "issue") | nindent 6 }}
      resources: {{- include "ottla.issuerResources" . | nindent 8 }}
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
      volumeMounts:
        - {name: settings, mountPath: /etc/ottla/settings, readOnly: true}
        - {name: identity, mountPath: /etc/ottla/identity}
        - {name: issuer-key, mountPath: /etc/ottla/tls, readOnly: true}
    {{- end }}
    {{- with .Values.extraContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  volumes:
    - {name: run, emptyDir: {medium: Memory, sizeLimit: 8Mi}}
    - {name: identity, emptyDir: {medium: Memory, sizeLimit: 8Mi}}
    - {name: tmp, emptyDir: {}}
    - name: settings
      projected:
        sources:
          - configMap: {name: {{ quote $name }}}
          - downwardAPI:
              items:
                - {path: pod.json, fieldRef: {fieldPath: "metadata.annotations['ottla/settings']"}}
    {{- /* An existing Secret may have further keys, and needs the password of only one of the two node users. */}}
    - name: auth
      projected:
        sources:
          - secret:
              name: {{ include "ottla.authSecret" . | quote }}
              items: [{key: admin-password, path: admin-password}, {key: metrics-token, path: metrics-token}]
          - secret:
              name: {{ include "ottla.authSecret" . | quote }}
              optional: true
              items: [{key: node-password, path: node-password}, {key: node2-password, path: node2-password}]
    {{- if $hasAuthority }}
    - {{ include "ottla.trustVolume" . | indent 6 | trim }}
    - {name: issuer-key, secret: {secretName: {{ include "ottla.tlsSecret" . | quote }}}}
    {{- else }}
    - {name: tls, secret: {secretName: {{ include "ottla.tlsSecret" . | quote }}}}
    {{- end }}
    {{- with .Values.optionsSecret }}
    - {name: options, secret: {secretName: {{ quote . }}}}
    {{- end }}
    {{- with $seedSecret }}
    - {name: seed, secret: {secretName: {{ quote . }}}}
    {{- end }}
    {{- if $usesApi }}
    - name: api
      projected:
        sources:
          - serviceAccountToken: {path: token, expirationSeconds: 600}
          - configMap: {name: kube-root-ca.crt}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
{{- end -}}

{{/*
By default, the issuer has a CPU limit only if the node has one, and requests what it may use. So the pod keeps its QoS
class, and still meets a ResourceQuota that demands limits.
*/}}
{{- define "ottla.issuerResources" -}}
{{- $limits := dict "memory" "128Mi" -}}
{{- if (.Values.resources.limits).cpu }}{{ $_ := set $limits "cpu" "100m" }}{{ end -}}
{{- $default := dict "limits" $limits "requests" (merge (dict) $limits (dict "cpu" "10m")) -}}
{{- .Values.tls.issuerResources | default $default | toYaml -}}
{{- end -}}
