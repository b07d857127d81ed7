# Built from apps/operator/Dockerfile.
image: kvs-operator:0.3.0
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# The only namespace whose resources the operator manages, and in which it has rights. Empty: all namespaces.
watchNamespace: ""

# True where the platform assigns the pod's user, as OpenShift does. Otherwise the operator runs as user 1000.
userAssignedByPlatform: false

resources:
  requests:
    cpu: 50m
    memory: 256Mi
  limits:
    memory: 512Mi

nodeSelector: {}
tolerations: []
