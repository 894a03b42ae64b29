{{- /* Passwords and authority outlive an uninstall like the volumes, so that clients work after the next install. */}}
{{- $generated := include "ottla.generated" . | fromJson }}
{{- with $generated.auth }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "ottla.metadata" (dict "root" $ "suffix" "-auth") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
type: Opaque
data: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $generated.tls }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "ottla.metadata" (dict "root" $ "suffix" "-ca") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
type: kubernetes.io/tls
data: {{- toYaml . | nindent 2 }}
---
{{- /* Clients mount this copy of the public certificate, and need no access to the key. */}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ottla.metadata" (dict "root" $ "suffix" "-ca") | nindent 2 }}
data:
  ca.crt: {{ get . "ca.crt" | b64dec | quote }}
{{- end }}
{{- with .Values.seed.content }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "ottla.metadata" (dict "root" $ "suffix" "-seed") | nindent 2 }}
type: Opaque
data:
  seed.yaml: {{ kindIs "string" . | ternary . (toJson .) | b64enc | quote }}
{{- end }}
