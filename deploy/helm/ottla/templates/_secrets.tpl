{{/*
The data of the generated Secrets, as JSON with the fields auth and tls. What exists in the cluster stays, and what is
missing is generated. The first call stores the result in the values, so that all templates see the same secrets.
*/}}
{{- define "ottla.generated" -}}
{{- if not (hasKey .Values "generated") -}}
{{- $auth := dict -}}
{{- if not .Values.auth.existingSecret -}}
{{- $auth = include "ottla.storedData" (list . (include "ottla.authSecret" .)) | fromJson -}}
{{- range list "admin-password" "node-password" "node2-password" "metrics-token" -}}
{{- $_ := set $auth . (get $auth . | default (randAlphaNum 32 | b64enc)) -}}
{{- end -}}
{{- end -}}
{{- $tls := dict -}}
{{- if not (or .Values.tls.existingSecret .Values.tls.existingAuthority) -}}
{{- $tls = include "ottla.storedData" (list . (include "ottla.tlsSecret" .)) | fromJson -}}
{{- if not $tls -}}
{{- $authority := genCA (print "Ottla CA " (randAlphaNum 8)) 3650 -}}
{{- $tls = dict "tls.crt" (b64enc $authority.Cert) "tls.key" (b64enc $authority.Key) -}}
{{- end -}}
{{- $_ := set $tls "ca.crt" (get $tls "ca.crt" | default (get $tls "tls.crt")) -}}
{{- end -}}
{{- $_ := set .Values "generated" (dict "auth" $auth "tls" $tls) -}}
{{- end -}}
{{- toJson .Values.generated -}}
{{- end -}}

{{/* The data of a Secret in the cluster, as JSON. Takes the root and the name. `helm template` finds nothing. */}}
{{- define "ottla.storedData" -}}
{{- $secret := lookup "v1" "Secret" (first .).Release.Namespace (last .) -}}
{{- get $secret "data" | default dict | toJson -}}
{{- end -}}

{{/* Changes with the Secrets that a node reads only at its start. Pods reload the TLS Secret. */}}
{{- define "ottla.checksum" -}}
{{- $root := . -}}
{{- $parts := list (include "ottla.generated" . | fromJson).auth .Values.seed.content -}}
{{- range compact (list .Values.auth.existingSecret .Values.optionsSecret .Values.seed.existingSecret (.Values.tieredStorage).existingSecret) -}}
{{- $parts = append $parts (include "ottla.storedData" (list $root .)) -}}
{{- end -}}
{{- toJson $parts | sha256sum -}}
{{- end -}}
