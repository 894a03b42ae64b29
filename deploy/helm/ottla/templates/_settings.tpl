{{/* Refuses contradictions that values.schema.json cannot express. */}}
{{- define "ottla.check" -}}
{{- if and (hasKey .Values "enabled") (not .Values.enabled) -}}
{{- fail (printf "enabled: false needs a parent chart whose dependency has `condition: %s.enabled`" .Chart.Name) -}}
{{- end -}}
{{- $replicas := int .Values.replicas -}}
{{- if gt (int .Values.replicationFactor) $replicas -}}
{{- fail "replicationFactor cannot be greater than replicas" -}}
{{- end -}}
{{- if gt (add (int .Values.external.firstNodePort) $replicas) 65536 -}}
{{- fail "external.firstNodePort leaves no port for the last pod" -}}
{{- end -}}
{{- $external := .Values.external -}}
{{- if and (eq $external.type "LoadBalancer") $external.host (gt $replicas 1) (not (contains "{id}" $external.host)) -}}
{{- fail "external.host must contain {id}, because each pod has a load balancer of its own" -}}
{{- end -}}
{{- include "ottla.checkStore" (list "tieredStorage" .Values.tieredStorage "extraVolumeMounts" .Values.extraVolumeMounts) -}}
{{- include "ottla.checkStore" (list "backup" .Values.backup "backup.extraVolumeMounts" (.Values.backup).extraVolumeMounts) -}}
{{- end -}}

{{/* Takes the name and the values of a store, and those of its mounts. Any other folder would end with its pod. */}}
{{- define "ottla.checkStore" -}}
{{- $name := index . 0 -}}
{{- $store := index . 1 | default (dict "url" "") -}}
{{- if and $store.existingSecret (not (hasPrefix "s3://" $store.url)) -}}
{{- fail (printf "%s.existingSecret needs a bucket in %s.url" $name $name) -}}
{{- end -}}
{{- $isKept := not (hasPrefix "/" $store.url) -}}
{{- range index . 3 -}}
{{- $isKept = or $isKept (hasPrefix (print (clean .mountPath) "/") (print (clean $store.url) "/")) -}}
{{- end -}}
{{- if not $isKept }}{{ fail (printf "the folder in %s.url must be in one of %s" $name (index . 2)) }}{{ end -}}
{{- end -}}

{{/* The label that pods read from their Kubernetes node through the API; empty if they read none. */}}
{{- define "ottla.rackLabel" -}}
{{- $rack := .Values.rack -}}
{{- $isCopied := has $rack.label (list "topology.kubernetes.io/zone" "topology.kubernetes.io/region") -}}
{{- $isOnPod := and $isCopied (semverCompare ">=1.35.0-0" .Capabilities.KubeVersion.Version) -}}
{{- if or (eq $rack.source "node") (and (eq $rack.source "auto") (not $isOnPod)) }}{{ $rack.label }}{{ end -}}
{{- end -}}

{{- define "ottla.readsNodes" -}}
{{- if or (include "ottla.rackLabel" .) (eq .Values.external.nodeAddress "ExternalIP") }}true{{ end -}}
{{- end -}}

{{- define "ottla.readsServices" -}}
{{- with .Values.external -}}
{{- if or (and (eq .type "LoadBalancer") (not .host)) (and (eq .type "NodePort") (not .firstNodePort)) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* The broker configs that follow from values, overridden by `options`, as JSON. */}}
{{- define "ottla.options" -}}
{{- $factor := int .Values.replicationFactor | default (min 3 (int .Values.replicas)) -}}
{{- $options := dict "connections.max.reauth.ms" 3600000 -}}
{{- /* With two replicas, a minimum of two would block writes at every restart. */ -}}
{{- if ge (int $factor) 3 }}{{ $_ := set $options "min.insync.replicas" 2 }}{{ end -}}
{{- range list "default" "offsets.topic" "transaction.state.log" "share.coordinator.state.topic" -}}
{{- $_ := set $options (print . ".replication.factor") $factor -}}
{{- end -}}
{{- if .Values.autoBalance.enabled }}{{ $_ := set $options "auto.balance.enable" true }}{{ end -}}
{{- with (.Values.tieredStorage).url -}}
{{- $_ := set $options "remote.log.storage.system.enable" true -}}
{{- $_ = set $options "remote.log.storage.url" . -}}
{{- end -}}
{{- if .Values.registry.enabled }}{{ $_ := set $options "registry.listener" ":8081" }}{{ end -}}
{{- if .Values.console.enabled }}{{ $_ := set $options "console.listener" ":8080" }}{{ end -}}
{{- if .Values.console.readOnly }}{{ $_ := set $options "console.read.only" true }}{{ end -}}
{{- range $name, $value := .Values.options }}{{ $_ := set $options $name $value }}{{ end -}}
{{- toJson $options -}}
{{- end -}}

{{/* The settings that change without a restart, as JSON. */}}
{{- define "ottla.liveSettings" -}}
{{- $throttle := .Values.scaleDown.throttle -}}
{{- $arguments := empty $throttle | ternary list (list "--throttle" $throttle) -}}
{{- $backupInterval := 0 -}}
{{- /* With --no-group, the nodes do not learn of completed backups, so they must not expect any. */ -}}
{{- if and (.Values.backup).url (not (has "--no-group" (.Values.backup).arguments)) -}}
{{- $backupInterval = max (include "ottla.backupPeriod" .) (int .Values.backup.timeoutSeconds) -}}
{{- end -}}
{{- dict
  "replicas" .Values.replicas
  "paused" .Values.paused
  "removeArguments" $arguments
  "upgradeWhileDown" (.Values.upgradeWhileDown | default list)
  "backupIntervalSeconds" $backupInterval
  | toJson
-}}
{{- end -}}

{{/* The seconds of an hour, a day or a week, if backup.schedule has a run in each. Otherwise those of 31 days. */}}
{{- define "ottla.backupPeriod" -}}
{{- $fields := regexReplaceAll `\s+` (trim .Values.backup.schedule) " " -}}
{{- $schedule := regexReplaceAll `\?|\*/1\b` $fields "*" -}}
{{- if regexMatch `^(@hourly|@every ([1-5]?\d[sm]|1h)|\S+ \* \* \* \*)$` $schedule -}}3600
{{- else if regexMatch `^(@daily|@midnight|@every (\d{1,3}[sm]|(1?\d|2[0-4])h)|.* \* \* \*)$` $schedule -}}86400
{{- else if regexMatch `^(@weekly|.* \* \* \S+|.* \*/[2-7] \* \*)$` $schedule -}}604800
{{- else -}}2678400
{{- end -}}
{{- end -}}

{{/*
The other settings of `ottla pod`, as JSON. PodSettings in src/cli/container/pod/settings.ts describes the fields. They are an
annotation of the pod, so a pod that restarts during an upgrade keeps its old configs until its turn has come.
*/}}
{{- define "ottla.settings" -}}
{{- $values := .Values -}}
{{- $name := include "ottla.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $domain := include "ottla.serviceDomain" . -}}
{{- $hosts := list "localhost" "127.0.0.1" -}}
{{- range list $name (print $name "-headless") (print $name "-console") -}}
{{- $hosts = concat $hosts (list . (print . "." $namespace) (print . "." $namespace ".svc") (print . "." $domain)) -}}
{{- end -}}
{{- $logDirs := list -}}
{{- range until (int $values.persistence.volumes) -}}
{{- $logDirs = append $logDirs (print "/var/lib/kafka/" (include "ottla.volume" .) "/log") -}}
{{- end -}}
{{- $settings := dict
  "name" $name
  "namespace" $namespace
  "domain" (print $name "-headless." $domain)
  "nodeUser" $values.auth.nodeUser
  "superUsers" $values.auth.superUsers
  "hasAuthority" (empty $values.tls.existingSecret)
  "hosts" (concat $hosts $values.tls.extraHosts)
  "logDirs" $logDirs
  "options" (include "ottla.options" . | fromJson)
  "logLevel" $values.logLevel
  "hasSeed" (include "ottla.seedSecret" . | empty | not)
  "rackLabel" (include "ottla.rackLabel" . | default nil)
  "external" nil
  "stopWaitSeconds" $values.shutdown.safeWaitSeconds
-}}
{{- if ne $values.external.type "none" -}}
{{- $external := pick $values.external "type" "host" "port" "nodeAddress" -}}
{{- $_ := set $settings "external" (set $external "firstNodePort" ($values.external.firstNodePort | default nil)) -}}
{{- end -}}
{{- toJson $settings -}}
{{- end -}}

{{/* The name of the data volume with this index. The logs are in a folder of it, apart from lost+found. */}}
{{- define "ottla.volume" -}}
data{{ if . }}-{{ . }}{{ end }}
{{- end -}}
