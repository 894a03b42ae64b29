{{/* The fields that all pods share. */}}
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

{{/* The mounts of a container that runs a command as admin. Takes the values under backup or mirror. */}}
{{- define "ottla.adminMounts" -}}
- {name: run, mountPath: /mnt/shared/config}
- {name: tmp, mountPath: /tmp}
- {name: settings, mountPath: /etc/ottla/settings, readOnly: true}
- {name: auth, mountPath: /etc/ottla/auth, readOnly: true}
- {name: tls, mountPath: /etc/ottla/tls, readOnly: true}
{{- with .extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* The volumes of such a pod. Takes the root, and "backup" or "mirror". */}}
{{- define "ottla.adminVolumes" -}}
{{- $root := first . -}}
{{- $step := last . -}}
- {name: run, emptyDir: {medium: Memory, sizeLimit: 8Mi}}
- {name: tmp, emptyDir: {}}
- name: settings
  downwardAPI:
    items:
      - {path: pod.json, fieldRef: {fieldPath: "metadata.annotations['ottla/settings']"}}
      - {path: live.json, fieldRef: {fieldPath: "metadata.annotations['ottla/live-settings']"}}
      - {path: {{ $step }}.json, fieldRef: {fieldPath: "metadata.annotations['ottla/{{ $step }}-arguments']"}}
- name: auth
  secret:
    secretName: {{ include "ottla.authSecret" $root | quote }}
    items: [{key: admin-password, path: admin-password}]
- {{ include "ottla.trustVolume" $root | indent 2 | trim }}
{{- with (get $root.Values $step).extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* The certificates of the TLS Secret, without its private key. The Secret need not have ca.crt. */}}
{{- define "ottla.trustVolume" -}}
name: tls
secret:
  secretName: {{ include "ottla.tlsSecret" . | quote }}
  optional: true
  items: [{key: ca.crt, path: ca.crt}, {key: tls.crt, path: tls.crt}]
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
