{{- $name := include "ottla.name" . }}
{{- $subject := dict "kind" "ServiceAccount" "name" (include "ottla.serviceAccount" .) "namespace" .Release.Namespace }}
{{- if not .Values.serviceAccount.existing }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "ottla.metadata" (dict "root" .) | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- if and .Values.rbac.create (include "ottla.readsNodes" .) }}
{{- $globalName := printf "ottla:%s:%s" .Release.Namespace $name }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $globalName }}
  labels: {{- include "ottla.labels" (dict "root" .) | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $globalName }}
  labels: {{- include "ottla.labels" (dict "root" .) | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $globalName }}}
subjects: [{{ toJson $subject }}]
{{- end }}
{{- if and .Values.rbac.create (include "ottla.readsServices" .) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "ottla.metadata" (dict "root" .) | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [services]
    verbs: [get]
    resourceNames:
      {{- range until (int .Values.replicas) }}
      - {{ $name }}-{{ . }}-external
      {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "ottla.metadata" (dict "root" .) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote $name }}}
subjects: [{{ toJson $subject }}]
{{- end }}
