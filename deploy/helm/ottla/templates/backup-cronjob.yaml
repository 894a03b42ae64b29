{{- if (.Values.backup).url -}}
{{- $backup := .Values.backup -}}
{{- $arguments := concat (list $backup.url) (empty $backup.keep | ternary list (list "--keep" $backup.keep)) $backup.arguments -}}
{{- /* The name of a CronJob has at most 52 characters. A name that had to be cut ends with a hash. */}}
{{- $name := print (include "ottla.name" .) "-backup" -}}
{{- if gt (len $name) 52 }}{{ $name = print (trunc 38 $name) "-" (sha256sum $name | trunc 6) "-backup" }}{{ end -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "ottla.labels" (dict "root" . "component" "backup") | nindent 4 }}
spec:
  schedule: {{ quote $backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      {{- /*
      A Job whose pod never starts would forbid all later ones. By default, the deadline ends a Job only when the next
      one is due. That one starts at once and resumes the copy, so a backup may take longer than the deadline.
      */}}
      activeDeadlineSeconds: {{ int $backup.timeoutSeconds | default (include "ottla.backupPeriod" .) }}
      template:
        metadata:
          labels: {{- include "ottla.labels" (dict "root" . "component" "backup") | nindent 12 }}
          annotations:
            ottla/settings: {{ include "ottla.settings" . | quote }}
            ottla/live-settings: {{ include "ottla.liveSettings" . | quote }}
            ottla/backup-arguments: {{ toJson $arguments | quote }}
            {{- with $backup.podAnnotations }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        spec:
          {{- include "ottla.podFields" . | nindent 10 }}
          serviceAccountName: {{ include "ottla.serviceAccount" . | quote }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "ottla.containerFields" (list . "backup") | nindent 14 }}
              resources: {{- toYaml $backup.resources | nindent 16 }}
              {{- with $backup.existingSecret }}
              envFrom: [{secretRef: {name: {{ quote . }}}}]
              {{- end }}
              {{- with $backup.extraEnv }}
              env: {{- toYaml . | nindent 16 }}
              {{- end }}
              volumeMounts: {{- include "ottla.adminMounts" $backup | nindent 16 }}
          volumes: {{- include "ottla.adminVolumes" (list . "backup") | nindent 12 }}
{{- end }}
