{{- /*
Refuses a change of `servers` that could lose writes or the quorum. This file creates no object.
`lookup` finds nothing under `helm template`, and `helm rollback` renders no template.
*/}}
{{- $name := include "zoetrope.name" . }}
{{- $servers := int .Values.servers }}
{{- $help := "See \"Change the size\" in deploy/README.md." }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}

{{- /* The pods that exist, and the volumes, which outlive a release. */}}
{{- $pods := list }}
{{- $volumes := list }}
{{- $emptyVoters := 0 }}
{{- range $number := until 7 }}
  {{- $pod := printf "%s-%d" $name $number }}
  {{- $pods = append $pods (lookup "v1" "Pod" $.Release.Namespace $pod) }}

  {{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (print "data-" $pod) }}
  {{- if dig "spec" "volumeName" "" $claim }}
    {{- $volumes = append $volumes $claim }}
  {{- else if lt $number $servers }}
    {{- $emptyVoters = add1 $emptyVoters }}
  {{- end }}
{{- end }}

{{- /* Two new servers would outvote a standalone one, and one member may lack the last writes. */}}
{{- range concat (dig "spec" "volumeClaimTemplates" list $set) $volumes }}
  {{- $before := dig "metadata" "annotations" "zoetrope/servers" "" . }}
  {{- if and $before (ne $before (include "zoetrope.fewestServers" $)) }}
    {{- fail (cat
      "The volumes of" $name "cannot be used with" (printf "servers=%d:" $servers)
      "that could lose writes. Keep" (eq $before "1" | ternary "servers=1," "servers=3, 5 or 7,")
      "or copy the data to a new release: see \"From a standalone server\" in deploy/README.md.") }}
  {{- end }}
{{- end }}

{{- /*
From 3 to 7, the four new servers would be a quorum. From 7 to 3, the remaining ones would be no
quorum of the old list. The pods are asked too, because the last change may not have reached them.
*/}}
{{- $template := dig "spec" "template" dict $set }}
{{- range append $pods $template }}
  {{- $before := dig "metadata" "annotations" "zoetrope/voters" $servers . | int }}
  {{- if gt (sub (max $before $servers) (min $before $servers)) 2 }}
    {{- fail (cat
      "Going from" $before "to" $servers "servers in one step could lose writes or the quorum."
      "Upgrade to servers=5 first, and wait until all pods are replaced." $help) }}
  {{- end }}
{{- end }}

{{- $keepsSize := eq $servers (dig "metadata" "annotations" "zoetrope/voters" 0 $template | int) }}
{{- if and $volumes (not $keepsSize) (gt (mul 2 $emptyVoters) $servers) }}
  {{- fail (cat
    $name "has volumes with data, but" $emptyVoters "of" $servers "servers would get new ones."
    "They would be a quorum, so the ensemble could wait for their data. Keep the earlier number of servers."
    "Or, to start without data, delete all PersistentVolumeClaims" (printf "data-%s-N." $name)
    $help) }}
{{- end }}
