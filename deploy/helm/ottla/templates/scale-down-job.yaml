{{- if .Values.scaleDown.enabled -}}
apiVersion: batch/v1
kind: Job
metadata: {{- include "ottla.metadata" (dict "root" . "suffix" "-scale-down" "component" "scale-down") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- include "ottla.labels" (dict "root" . "component" "scale-down") | nindent 8 }}
      {{- /* The Job runs before the ConfigMap is updated, so it brings its own settings. */}}
      annotations:
        ottla/settings: {{ include "ottla.settings" . | quote }}
        ottla/live-settings: {{ include "ottla.liveSettings" . | quote }}
        {{- with .Values.scaleDown.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "ottla.podFields" . | nindent 6 }}
      {{- with .Values.serviceAccount.existing }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 10
      containers:
        - name: scale-down
          {{- include "ottla.containerFields" (list . "shrink") | nindent 10 }}
          resources: {{- toYaml .Values.scaleDown.resources | nindent 12 }}
          env:
            - {name: POD_CHART_REVISION, value: {{ include "ottla.revision" . | quote }}}
          volumeMounts:
            - {name: run, mountPath: /mnt/shared/config}
            - {name: settings, mountPath: /etc/ottla/settings, readOnly: true}
            - {name: auth, mountPath: /etc/ottla/auth, readOnly: true}
            - {name: tls, mountPath: /etc/ottla/tls, readOnly: true}
      volumes:
        - {name: run, emptyDir: {medium: Memory, sizeLimit: 8Mi}}
        - name: settings
          downwardAPI:
            items:
              - {path: pod.json, fieldRef: {fieldPath: "metadata.annotations['ottla/settings']"}}
              - {path: live.json, fieldRef: {fieldPath: "metadata.annotations['ottla/live-settings']"}}
        {{- /* The Secrets are optional, because Argo CD also runs this hook before the first install. */}}
        - name: auth
          secret:
            secretName: {{ include "ottla.authSecret" . | quote }}
            optional: true
            items:
              - {key: {{ .Values.auth.nodeUser }}-password, path: {{ .Values.auth.nodeUser }}-password}
              - {key: metrics-token, path: metrics-token}
        - {{ include "ottla.trustVolume" . | indent 10 | trim }}
{{- end }}
