{{/*
Who decides which pods reach the nodes: "own" for the chart's NetworkPolicy, "none", or "other:NAME" for a policy of the
operator. Policies add up, so ours would open the ports that such a policy has closed. The chart therefore leaves the
nodes to it, unless the values name peers. Once ours exists, it stays, because a later policy may admit only one more
client, and would cut the nodes off from each other if it were left alone. `helm template` finds no policy.
*/}}
{{- define "ottla.networkPolicy" -}}
{{- $policy := .Values.networkPolicy | default dict -}}
{{- $result := "own" -}}
{{- /* With --reuse-values, the release of an earlier chart lacks the defaults of values.yaml. */ -}}
{{- if not (dig "enabled" true $policy) -}}
{{- $result = "none" -}}
{{- else if not (or $policy.clients $policy.metrics $policy.internal) -}}
{{- $labels := merge (include "ottla.selector" . | fromYaml) .Values.podLabels .Values.commonLabels -}}
{{- $hasOwn := false -}}
{{- range (lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace "").items -}}
{{- $release := dig "metadata" "annotations" "meta.helm.sh/release-name" "" . -}}
{{- if and (eq .metadata.name (include "ottla.name" $)) (eq $release $.Release.Name) -}}
{{- $hasOwn = true -}}
{{- else if and (has "Ingress" .spec.policyTypes) (include "ottla.selects" (list .spec.podSelector $labels)) -}}
{{- $result = print "other:" .metadata.name -}}
{{- end -}}
{{- end -}}
{{- if $hasOwn }}{{ $result = "own" }}{{ end -}}
{{- end -}}
{{- $result -}}
{{- end -}}

{{/* Takes a label selector and labels. Gives "true" if they match, and nothing otherwise. */}}
{{- define "ottla.selects" -}}
{{- $selector := first . | default dict -}}
{{- $labels := last . -}}
{{- $matches := true -}}
{{- range $name, $value := $selector.matchLabels -}}
{{- $matches = and $matches (hasKey $labels $name) (eq (get $labels $name) $value) -}}
{{- end -}}
{{- range $selector.matchExpressions -}}
{{- $isFound := and (hasKey $labels .key) (or (empty .values) (has (get $labels .key) .values)) -}}
{{- $matches = and $matches (eq $isFound (has .operator (list "In" "Exists"))) -}}
{{- end -}}
{{- if $matches }}true{{ end -}}
{{- end -}}
