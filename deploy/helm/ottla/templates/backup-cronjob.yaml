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
              volumeMounts:
                - {name: run, mountPath: /mnt/shared/config}
                - {name: tmp, mountPath: /tmp}
                - {name: settings, mountPath: /etc/ottla/settings, readOnly: true}
                - {name: auth, mountPath: /etc/ottla/auth, readOnly: true}
                - {name: tls, mountPath: /etc/ottla/tls, readOnly: true}
                {{- with $backup.extraVolumeMounts }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
          volumes:
            - {name: run, emptyDir: {medium: Memory, sizeLimit: 8Mi}}
            - {name: tmp, emptyDir: {}}
            - name: settings
              downwardAPI:
                items:
                  - {path: pod.json, fieldRef: {fieldPath: "metadata.annotations['ottla/settings']"}}
                  - {path: live.json, fieldRef: {fieldPath: "metadata.annotations['ottla/live-settings']"}}
                  - {path: backup.json, fieldRef: {fieldPath: "metadata.annotations['ottla/backup-arguments']"}}
            - name: auth
              secret:
                secretName: {{ include "ottla.authSecret" . | quote }}
                items: [{key: admin-password, path: admin-password}]
            {{- /* The Secret need not have ca.crt, and the pod does not get its private key. */}}
            - name: tls
              secret:
                secretName: {{ include "ottla.tlsSecret" . | quote }}
                optional: true
                items: [{key: ca.crt, path: ca.crt}, {key: tls.crt, path: tls.crt}]
            {{- with $backup.extraVolumes }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
{{- end }}
