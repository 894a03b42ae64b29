{{- $name := include "ottla.name" . }}
{{- $seedSecret := include "ottla.seedSecret" . }}
{{- $usesApi := or (include "ottla.readsNodes" .) (include "ottla.readsServices" .) }}
{{- $volumes := until (int .Values.persistence.volumes) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "ottla.metadata" (dict "root" .) | nindent 2 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-headless
  {{- /* No node is ready without a majority of the controllers, so all must start at once. Updates still roll. */}}
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{- include "ottla.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "ottla.selector" . | fromYaml) .Values.podLabels .Values.commonLabels | toYaml | nindent 8 }}
      annotations:
        ottla/settings: {{ include "ottla.settings" . | quote }}
        checksum/secrets: {{ include "ottla.checksum" . | quote }}
        kubectl.kubernetes.io/default-container: ottla
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "ottla.podFields" . | nindent 6 }}
      serviceAccountName: {{ include "ottla.serviceAccount" . | quote }}
      terminationGracePeriodSeconds: {{ add (int .Values.shutdown.safeWaitSeconds) (int .Values.shutdown.graceSeconds) }}
      affinity: {{- include "ottla.affinity" . | nindent 8 }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
      {{- else if ne .Values.spread.racks "none" }}
      topologySpreadConstraints:
        - topologyKey: {{ quote .Values.rack.label }}
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.racks "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{- include "ottla.selector" . | nindent 14 }}
      {{- end }}
      initContainers:
        - name: place
          {{- include "ottla.containerFields" (list . "place") | nindent 10 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: NODE_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            {{- if ne .Values.rack.source "none" }}
            - {name: POD_RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ .Values.rack.label }}']"}}}
            {{- end }}
          volumeMounts:
            - {name: settings, mountPath: /etc/ottla/settings, readOnly: true}
            - {name: run, mountPath: /mnt/shared/config}
            {{- if $usesApi }}
            - {name: api, mountPath: /etc/ottla/api, readOnly: true}
            {{- end }}
        {{- with .Values.extraInitContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      containers:
        - name: ottla
          {{- include "ottla.containerFields" (list . "start") | nindent 10 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: OTTLA_COMMAND_CONFIG, value: /mnt/shared/config/admin.properties}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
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
          startupProbe: {{- toYaml .Values.startupProbe | nindent 12 }}
            httpGet: {path: /livez, port: http}
          livenessProbe: {{- toYaml .Values.livenessProbe | nindent 12 }}
            httpGet: {path: /livez, port: http}
          readinessProbe: {{- toYaml .Values.readinessProbe | nindent 12 }}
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
            - {name: auth, mountPath: /etc/ottla/auth, readOnly: true}
            - {name: tls, mountPath: /etc/ottla/tls, readOnly: true}
            {{- if .Values.optionsSecret }}
            - {name: options, mountPath: /etc/ottla/options, readOnly: true}
            {{- end }}
            {{- if $seedSecret }}
            - {name: seed, mountPath: /etc/ottla/seed, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - {name: run, emptyDir: {medium: Memory, sizeLimit: 8Mi}}
        - {name: tmp, emptyDir: {}}
        - name: settings
          projected:
            sources:
              - configMap: {name: {{ quote $name }}}
              - downwardAPI:
                  items:
                    - {path: pod.json, fieldRef: {fieldPath: "metadata.annotations['ottla/settings']"}}
        - {name: auth, secret: {secretName: {{ include "ottla.authSecret" . | quote }}}}
        - {name: tls, secret: {secretName: {{ include "ottla.tlsSecret" . | quote }}}}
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
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    {{- range $volumes }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: {{ include "ottla.volume" . }}
        {{- with $.Values.persistence.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.persistence.storageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $.Values.persistence.size }}}
    {{- end }}
