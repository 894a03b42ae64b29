apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "ottla.metadata" (dict "root" .) | nindent 2 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ include "ottla.name" . }}-headless
  {{- /* No node is ready without a majority of the controllers, so all must start at once. Updates still roll. */}}
  podManagementPolicy: Parallel
  {{- /* Without a partition, a pod that is deleted during a rollout can return with its old template. */}}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{- include "ottla.selector" . | nindent 6 }}
  template: {{- include "ottla.nodePod" (list . (include "ottla.revision" .)) | nindent 4 }}
  volumeClaimTemplates:
    {{- range until (int .Values.persistence.volumes) }}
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
