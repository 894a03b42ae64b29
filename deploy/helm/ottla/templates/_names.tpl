{{/*
The name of the StatefulSet. It must be a valid name of a Service, and leave room for "-NNN-external" within 63
characters. A name that had to be changed ends with a hash, so that it stays unique.
*/}}
{{- define "ottla.name" -}}
{{- $release := .Release.Name -}}
{{- $app := .Values.nameOverride | default "ottla" -}}
{{- $wanted := .Values.fullnameOverride | default (contains $app $release | ternary $release (print $release "-" $app)) -}}
{{- if regexMatch "^[a-z][a-z0-9-]{0,49}$" $wanted -}}
{{- $wanted -}}
{{- else -}}
{{- $valid := regexReplaceAll "^[0-9]" (replace "." "-" $wanted) "o${0}" -}}
{{- $valid | trunc 43 | trimAll "-" }}-{{ sha256sum $wanted | trunc 6 -}}
{{- end -}}
{{- end -}}

{{- define "ottla.serviceDomain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "ottla.authSecret" -}}
{{ .Values.auth.existingSecret | default (print (include "ottla.name" .) "-auth") }}
{{- end -}}

{{- define "ottla.tlsSecret" -}}
{{ .Values.tls.existingSecret | default .Values.tls.existingAuthority | default (print (include "ottla.name" .) "-ca") }}
{{- end -}}

{{- define "ottla.seedSecret" -}}
{{ .Values.seed.content | empty | ternary .Values.seed.existingSecret (print (include "ottla.name" .) "-seed") }}
{{- end -}}

{{- define "ottla.serviceAccount" -}}
{{ .Values.serviceAccount.existing | default (include "ottla.name" .) }}
{{- end -}}

{{- define "ottla.image" -}}
{{- $image := .Values.image -}}
{{ $image.repository }}{{ if $image.digest }}@{{ $image.digest }}{{ else }}:{{ $image.tag | default .Chart.AppVersion }}{{ end }}
{{- end -}}

{{/* Selects the pods of the nodes, and not those of the Jobs and the mirror. */}}
{{- define "ottla.selector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default "ottla" | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: node
{{- end -}}

{{/* The name, namespace and labels of an object. Takes root, and optionally suffix, component and labels. */}}
{{- define "ottla.metadata" -}}
name: {{ print (include "ottla.name" .root) (.suffix | default "") | quote }}
namespace: {{ .root.Release.Namespace | quote }}
labels: {{- include "ottla.labels" . | nindent 2 }}
{{- end -}}

{{- define "ottla.labels" -}}
{{- $root := .root -}}
{{- $own := include "ottla.selector" $root | fromYaml -}}
{{- $_ := set $own "app.kubernetes.io/component" (.component | default "node") -}}
{{- $_ = set $own "app.kubernetes.io/managed-by" $root.Release.Service -}}
{{- $_ = set $own "helm.sh/chart" (print $root.Chart.Name "-" $root.Chart.Version | replace "+" "_") -}}
{{- merge $own (.labels | default dict) $root.Values.commonLabels | toYaml -}}
{{- end -}}
