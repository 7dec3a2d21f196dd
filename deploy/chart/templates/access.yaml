{{- /* Refuse settings with which a node would not start, or would refuse every client. An
upgrade must fail here, before it replaces a pod. We look at the variables that the pods
really get, because `env` and `extraEnv` can add and remove some. Those of `envFrom` are
hidden from us. */}}
{{- $set := dict }}
{{- $noTokens := "this release has no token file. Give each client a user first, or every client that can connect may do everything. Only then use --set tokens.secret=, or remove RAFTEXAMPLE_TOKENS" }}
{{- if (.Values.tokens).secret }}
  {{- fail $noTokens }}
{{- end }}
{{- range include "raftexample.env" . | fromYamlArray }}
  {{- if eq .name "RAFTEXAMPLE_TOKENS" }}
    {{- fail $noTokens }}
  {{- end }}
  {{- if include "raftexample.isUnknown" (list $ .name) }}
    {{- fail (printf "%s is not a setting of this release, and the pods would not start with it: remove it, or use --set env.%s=" .name .name) }}
  {{- end }}
  {{- if and (hasPrefix "RAFTEXAMPLE_" .name) (or .value .valueFrom) }}
    {{- $_ := set $set (trimPrefix "RAFTEXAMPLE_" .name) (.value | default "true") }}
  {{- end }}
{{- end }}

{{- if not (or $set.SECRET (has (lower ($set.INSECURE | default "")) (list "true" "t" "1"))) }}
  {{- if not (and $set.PEER_CA (or $set.CERT $set.AUTO_TLS)) }}
    {{- fail "any pod could read and change all data. For a new cluster, put a file of `raftexample secret` into a Kubernetes secret, and use --set secret=NAME. To upgrade an open cluster, or behind a service mesh, use --set insecure=true. See docs/kubernetes.md" }}
  {{- end }}
  {{- if not $set.CLIENT_CA }}
    {{- fail "clients have TLS, but no way to log in: set tls.clientCertificates=true. To keep the cluster as it is, use --set insecure=true, with which its users still apply" }}
  {{- end }}
{{- end }}
