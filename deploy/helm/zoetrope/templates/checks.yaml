{{- /* Refuses values that would lose data or have no effect. This file creates no object. */}}
{{- $name := include "zoetrope.name" . }}

{{- /* Kubernetes appends 11 characters to make a label, which may have 63. */}}
{{- if gt (len $name) 52 }}
{{- fail (printf "The name %s has more than 52 characters. Choose a shorter one." $name) }}
{{- end }}

{{- /*
A standalone server cannot reconfigure, and two new servers would have a quorum without its data.
The volumes are asked too, because they outlive a release.
*/}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
{{- range append (dig "spec" "volumeClaimTemplates" list $set) $claim }}
{{- $before := dig "metadata" "annotations" "zoetrope/servers" "" . }}
{{- if and $before (ne $before (include "zoetrope.founders" $)) }}
{{- $kept := eq $before "3" | ternary "servers=3, 5 or 7," (printf "servers=%s," $before) }}
{{- fail (cat
  "The volumes of" $name "cannot be used with" (printf "servers=%v:" $.Values.servers)
  "that could lose writes. Keep" $kept "or copy the data to a new release:"
  "see \"Change the size\" in deploy/README.md.") }}
{{- end }}
{{- end }}

{{- /* Added servers could go on with their old data, beside three founders that begin empty. */}}
{{- $founders := list }}
{{- $added := list }}
{{- range $pod := until 7 }}
{{- $volume := printf "data-%s-%d" $name $pod }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $volume }}
{{- if lt $pod 3 }}{{ $founders = append $founders $volume }}
{{- else }}{{ $added = append $added $volume }}{{ end }}
{{- end }}
{{- end }}
{{- if and $added (not $founders) }}
{{- fail (cat
  "These PersistentVolumeClaims are left over from an earlier ensemble, and could become a second"
  "one:" (printf "%s." (join ", " $added)) "Delete them, or choose another name for the release.") }}
{{- end }}

{{- /*
Shrinking can stop all pods but the first two at once. If those two are down, the others would take
that for the end of the release, and would not wait.
*/}}
{{- $isShrinking := lt (add .Values.servers .Values.observers) (dig "spec" "replicas" 0 $set | int) }}
{{- if and $isShrinking (gt (int .Values.servers) 1) (dig "status" "readyReplicas" 0 $set) }}
{{- $hasReadyPod := false }}
{{- range $number := until 2 }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $number) }}
{{- range dig "status" "containerStatuses" list $pod }}
{{- if .ready }}{{ $hasReadyPod = true }}{{ end }}
{{- end }}
{{- end }}
{{- if not $hasReadyPod }}
{{- fail (printf
  "The pods %s-0 and %s-1 are not ready, so fewer pods could lose the quorum. Repair them first."
  $name $name) }}
{{- end }}
{{- end }}

{{- if and .Values.observers (eq (int .Values.servers) 1) }}
{{- fail "A standalone server cannot have observers. Set servers to 3 or more." }}
{{- end }}

{{- $members := "(server|group|weight)\\..*|peerType|reconfigEnabled|dynamicConfigFile" }}
{{- $places := "data(Log)?Dir|(secureC|c)lientPort(Address)?|metricsProvider\\.https?(Port|Host)" }}
{{- $probes := "admin\\.(enableServer|serverPort|serverAddress|forceHttps|commandURL)" }}
{{- range $key, $value := .Values.settings }}
{{- if not (regexMatch "^\\S+$" (include "zoetrope.value" $value)) }}
{{- fail (cat "The value of" $key "in settings must not be empty or contain blanks.") }}
{{- end }}
{{- if regexMatch (printf "^(zookeeper\\.)?(%s|%s|%s)$" $members $places $probes) $key }}
{{- fail (cat
  "Remove" $key "from settings: the chart decides the members, the directories and the ports.") }}
{{- end }}
{{- if regexMatch "^(zookeeper\\.)?DigestAuthenticationProvider\\." $key }}
{{- fail (cat
  "Remove" $key "from settings: the pods log in with a digest to change the members."
  "For a super user, set superUser.secret.") }}
{{- end }}
{{- end }}

{{- range .Values.extraEnv }}
{{- if regexMatch "^(ZOO_.*|ZOOCFG(DIR)?|ZOETROPE_(SERVERS|IMAGE|CONFIG_LINK)|HOSTNAME)$" .name }}
{{- fail (cat "Remove" .name "from extraEnv: the chart writes zoo.cfg. Use settings instead.") }}
{{- end }}
{{- end }}

{{- range .Values.extraVolumes }}
{{- if has .name (list "data" "secret" "tls" "logins" "super-user") }}
{{- fail (cat "Give the volume" .name "in extraVolumes another name: the chart uses this one.") }}
{{- end }}
{{- end }}

{{- range .Values.extraVolumeMounts }}
{{- if regexMatch "^/(data|conf|secret|tls|logins|super-user|dev/shm)(/|$)" (clean .mountPath) }}
{{- fail (cat "Choose another path than" .mountPath "in extraVolumeMounts: the chart uses it.") }}
{{- end }}
{{- end }}

{{- if hasKey .Values.podLabels "app" }}
{{- fail "Remove app from podLabels: the chart finds its pods by that label." }}
{{- end }}

{{- if and .Values.monitoring.serviceMonitor.enabled (not .Values.monitoring.metrics) }}
{{- fail "monitoring.serviceMonitor needs monitoring.metrics=true." }}
{{- end }}
