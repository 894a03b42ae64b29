{{/* The fields that the pods of the nodes and those of the Jobs share. */}}
{{- define "ottla.podFields" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The fields that all containers share. Takes the root and the step of `ottla pod`. */}}
{{- define "ottla.containerFields" -}}
{{- $root := first . -}}
image: {{ include "ottla.image" $root | quote }}
imagePullPolicy: {{ $root.Values.image.pullPolicy }}
command: [ottla, pod, {{ last . }}]
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{- toYaml $root.Values.securityContext | nindent 2 }}
{{- end -}}

{{- define "ottla.affinity" -}}
{{- $affinity := deepCopy .Values.affinity -}}
{{- $selector := dict "matchLabels" (include "ottla.selector" . | fromYaml) -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector -}}
{{- $rules := dict
  "required" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term))
  "preferred" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term)))
-}}
{{- if and (ne .Values.spread.nodes "none") (not (hasKey $affinity "podAntiAffinity")) -}}
{{- $_ := set $affinity "podAntiAffinity" (get $rules .Values.spread.nodes) -}}
{{- end -}}
{{- toYaml $affinity -}}
{{- end -}}
