{{- if .Release.IsInstall }}
{{- $name := include "arakoon.name" . -}}
# The jobs of an installation create the certificates' Secret and the marker. They can read no Secret, and
# change no object. Kubernetes cannot limit the permission to create objects to certain names.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-install
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-install
rules:
  - {apiGroups: [""], resources: [configmaps, secrets], verbs: [create]}
  - {apiGroups: [""], resources: [configmaps], verbs: [get], resourceNames: [{{ $name }}-bootstrapped]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-install
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-install}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-install, namespace: {{ quote .Release.Namespace }}}
{{- end }}
