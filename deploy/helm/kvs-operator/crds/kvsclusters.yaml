# Generated from apps/operator/src/resources.ts by `pnpm crds` in apps/operator.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvsclusters.kvs.dev
spec:
  group: kvs.dev
  scope: Namespaced
  names:
    kind: KvsCluster
    singular: kvscluster
    plural: kvsclusters
    categories:
      - kvs
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Nodes
          type: integer
          jsonPath: .status.readyNodes
        - name: Replicas
          type: integer
          jsonPath: .status.readyReplicas
        - name: Role
          type: string
          jsonPath: .status.role
        - name: Leader
          type: string
          jsonPath: .status.leader
        - name: State
          type: string
          jsonPath: .status.conditions[?(@.type=="Settled")].reason
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                image:
                  type: string
                  minLength: 1
                  maxLength: 1024
                  description: The kvs-server image. A change upgrades one node at a time.
                nodes:
                  default: 3
                  description: The number of members.
                  x-kubernetes-validations:
                    - rule: self != 2
                      message: must be 1 or at least 3, because a two-node cluster stops when either node fails
                  type: integer
                  minimum: 1
                  maximum: 100
                voters:
                  default: 5
                  description: The maximum number of voters. Additional members are learners.
                  x-kubernetes-validations:
                    - rule: self % 2 == 1
                      message: must be 3, 5, 7 or 9
                  type: integer
                  minimum: 3
                  maximum: 9
                replicas:
                  default: 0
                  description: The number of read replicas. kubectl scale and autoscalers set this field.
                  type: integer
                  minimum: 0
                  maximum: 250
                storage:
                  type: object
                  properties:
                    size:
                      type: string
                      minLength: 1
                      maxLength: 20
                      description: The size of each node's volume. It can only grow.
                      x-kubernetes-validations:
                        - rule: self.matches('^[1-9][0-9]*(Ki|Mi|Gi|Ti|k|M|G|T)$')
                          message: must be a whole number with a unit, such as 10Gi or 512Mi
                    maxSize:
                      type: string
                      minLength: 1
                      maxLength: 20
                      description: The maximum volume size. A volume that is 80 % full is expanded by half, up to this size.
                      x-kubernetes-validations:
                        - rule: self.matches('^[1-9][0-9]*(Ki|Mi|Gi|Ti|k|M|G|T)$')
                          message: must be a whole number with a unit, such as 10Gi or 512Mi
                    className:
                      type: string
                      minLength: 1
                      maxLength: 253
                      description: "The storage class. Default: the default storage class of the Kubernetes cluster."
                  required:
                    - size
                  x-kubernetes-validations:
                    - rule: "!isQuantity(self.size) || !isQuantity(oldSelf.size) || quantity(self.size).compareTo(quantity(oldSelf.size)) >= 0"
                      message: cannot be decreased
                      fieldPath: .size
                    - rule: "!has(self.maxSize) || !isQuantity(self.maxSize) || !isQuantity(self.size) || quantity(self.maxSize).compareTo(quantity(self.size)) >= 0"
                      message: must not be less than spec.storage.size
                      fieldPath: .maxSize
                    - rule: "has(self.className) ? has(oldSelf.className) && self.className == oldSelf.className : !has(oldSelf.className)"
                      message: cannot be changed
                      fieldPath: .className
                cpu:
                  default: 500m
                  x-kubernetes-validations:
                    - rule: self.matches('^([0-9]+([.][0-9]+)?|[0-9]+m)$')
                      message: must be a number of cores such as 2 or 500m
                  type: string
                  minLength: 1
                  maxLength: 20
                  description: The CPU request of each pod.
                memory:
                  default: 1Gi
                  x-kubernetes-validations:
                    - rule: isQuantity(self) && quantity(self).compareTo(quantity('512Mi')) >= 0
                      message: must be a size of at least 512Mi
                  type: string
                  minLength: 1
                  maxLength: 20
                  description: The memory request and limit of each pod.
                tls:
                  default: {}
                  type: object
                  properties:
                    authoritySecret:
                      type: string
                      minLength: 1
                      maxLength: 253
                      description: A Secret with the tls.crt and tls.key (ECDSA P-256) of your own certificate authority.
                    hosts:
                      default: []
                      description: Additional host names and addresses at which clients reach the nodes.
                      maxItems: 32
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 253
                    validFor:
                      default: 365d
                      type: string
                      minLength: 1
                      maxLength: 12
                      description: The lifetime of the nodes' certificates. They are renewed after two thirds of their lifetime.
                      x-kubernetes-validations:
                        - rule: self.matches('^[1-9][0-9]*[mhd]$')
                          message: must be a duration such as 12h or 90d
                backup:
                  type: object
                  properties:
                    to:
                      type: string
                      minLength: 1
                      maxLength: 1024
                      description: The target of the continuous backup.
                      x-kubernetes-validations:
                        - rule: self.matches('^(/|file:///|s3://|azblob://)')
                          message: must be s3://bucket/prefix, azblob://container/prefix or a path in spec.pod.mounts
                    schedule:
                      type: string
                      minLength: 1
                      maxLength: 100
                      description: "The schedule of full backups, in UTC. Default: 1d."
                      x-kubernetes-validations:
                        - rule: self.matches('^([1-9][0-9]*[smhd]|[^ ]+( +[^ ]+){4})$')
                          message: must be an interval such as 6h, or a five-field cron expression such as 30 2 * * *
                    keepFor:
                      type: string
                      minLength: 1
                      maxLength: 12
                      description: "How far back you can restore. Default: 7d."
                      x-kubernetes-validations:
                        - rule: self.matches('^[1-9][0-9]*[hd]$')
                          message: must be a duration such as 12h or 30d
                    verifySchedule:
                      type: string
                      minLength: 1
                      maxLength: 100
                      description: "The schedule of test restores. Default: none."
                      x-kubernetes-validations:
                        - rule: self.matches('^([1-9][0-9]*[smhd]|[^ ]+( +[^ ]+){4})$')
                          message: must be an interval such as 6h, or a five-field cron expression such as 30 2 * * *
                  required:
                    - to
                restore:
                  type: object
                  properties:
                    from:
                      type: string
                      minLength: 1
                      maxLength: 1024
                      description: The backup target from which to restore a new cluster.
                      x-kubernetes-validations:
                        - rule: self.matches('^(/|file:///|s3://|azblob://)')
                          message: must be s3://bucket/prefix, azblob://container/prefix or a path in spec.pod.mounts
                    at:
                      type: string
                      minLength: 1
                      maxLength: 40
                      description: "The point in time to restore to. Default: the latest commit."
                      x-kubernetes-validations:
                        - rule: self.matches('^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})$')
                          message: must be a time such as 2026-03-01T12:00:00Z
                  required:
                    - from
                standby:
                  type: object
                  properties:
                    of:
                      type: string
                      minLength: 1
                      maxLength: 2048
                      description: "The other site: either kvss://host:5000,… listing all its nodes, or a backup target."
                      x-kubernetes-validations:
                        - rule: self.matches('^(kvss://[^@]+$|(/|file:///|s3://|azblob://))')
                          message: must be kvss://host:5000,… without credentials, or a backup target
                    secret:
                      type: string
                      minLength: 1
                      maxLength: 253
                      description: A Secret with the username, password and ca.crt of the other site's administrator.
                    promotion:
                      default: 0
                      type: integer
                      minimum: 0
                      description: Increase this number to promote the standby to primary.
                    force:
                      default: false
                      description: Allows a promotion while the primary is unreachable. The primary's last writes are then lost.
                      type: boolean
                  required:
                    - of
                  x-kubernetes-validations:
                    - rule: has(self.secret) || !self.of.startsWith('kvss:')
                      message: is required to log in to the other site
                      fieldPath: .secret
                settings:
                  default: {}
                  description: Additional kvs-server settings, by environment variable name.
                  maxProperties: 64
                  x-kubernetes-validations:
                    - rule: self.all(name, name.startsWith('KVS_') || name.startsWith('OTEL_') || name == 'NODE_OPTIONS')
                      message: keys must be environment variables of the server, such as KVS_LOG_LEVEL
                    - rule: self.all(name, !name.matches('^KVS_(PORT|CONFIG|DATA_DIR|MODE|INSECURE|LOGIN|HTTP_API|NETWORK_ENCRYPTION|ADMIN_CERTIFICATE|READ_REPLICA|REPLICATION_FACTOR|REMOVE_AFTER|CLUSTER_NODES|MONGODB_(PORT|ADDRESS)|TLS_(CERTIFICATE|KEY|AUTHORITY)_FILE|BACKUP_(TO|SCHEDULE|KEEP_FOR|VERIFY_SCHEDULE)|(NODE|JOIN|ZONE|RESTORE|STANDBY).*)$'))
                      message: must not set addresses, membership, TLS, login, backups or standbys, which the operator manages
                    - rule: "!('KVS_HOST' in self) || self['KVS_HOST'] in ['0.0.0.0', '::']"
                      message: "KVS_HOST must be 0.0.0.0 or ::"
                  type: object
                  additionalProperties:
                    type: string
                    maxLength: 4096
                pod:
                  default: {}
                  type: object
                  properties:
                    envFromSecrets:
                      default: []
                      description: Secrets whose keys become environment variables, such as the credentials of a backup target. A change restarts one node at a time.
                      maxItems: 32
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 253
                    mounts:
                      default: []
                      description: Additional volumes to mount, for backups and key files.
                      maxItems: 16
                      type: array
                      items:
                        type: object
                        properties:
                          path:
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^\/
                            description: The mount path in the pods.
                          claim:
                            type: string
                            minLength: 1
                            maxLength: 253
                            description: A PersistentVolumeClaim that all pods can mount.
                          secret:
                            type: string
                            minLength: 1
                            maxLength: 253
                            description: A Secret to mount.
                        required:
                          - path
                        x-kubernetes-validations:
                          - rule: has(self.claim) != has(self.secret)
                            message: must have exactly one of claim and secret
                    imagePullSecrets:
                      default: []
                      description: Secrets for pulling the image from its registry.
                      maxItems: 32
                      type: array
                      items:
                        type: string
                        minLength: 1
                        maxLength: 253
                    labels:
                      type: object
                      additionalProperties:
                        type: string
                        maxLength: 63
                      description: Additional labels for the pods.
                      maxProperties: 64
                      x-kubernetes-validations:
                        - rule: self.all(name, !name.startsWith('kvs.dev/') && name != 'app.kubernetes.io/name')
                          message: must not set kvs.dev/ labels or app.kubernetes.io/name, which the operator manages
                    annotations:
                      type: object
                      additionalProperties:
                        type: string
                      description: Annotations for the pods.
                    securityContext:
                      type: object
                      properties:
                        runAsUser:
                          type: integer
                          minimum: 1
                          maximum: 2147483647
                          description: "The user id. Default: 1000."
                        runAsGroup:
                          type: integer
                          minimum: 0
                          maximum: 2147483647
                          description: "The group id. Default: 1000."
                        fsGroup:
                          type: integer
                          minimum: 0
                          maximum: 2147483647
                          description: "The group that owns the volumes. Default: 1000."
                        supplementalGroups:
                          maxItems: 32
                          type: array
                          items:
                            type: integer
                            minimum: 0
                            maximum: 2147483647
                          description: Additional groups, such as one with write access to a shared claim.
                        assignedByPlatform:
                          type: boolean
                          description: Omits the default user and group ids, for a platform that assigns them, such as OpenShift.
                      description: The user and groups that the pods run as.
                    nodeSelector:
                      type: object
                      additionalProperties:
                        type: string
                      description: The pods' nodeSelector.
                    tolerations:
                      type: array
                      items:
                        type: object
                        properties:
                          key:
                            type: string
                          operator:
                            type: string
                            enum:
                              - Exists
                              - Equal
                          value:
                            type: string
                          effect:
                            type: string
                          tolerationSeconds:
                            type: integer
                            minimum: 0
                      description: The pods' tolerations.
                    serviceAccountName:
                      type: string
                      minLength: 1
                      maxLength: 253
                      description: The pods' service account, for example to give them a cloud identity.
                    priorityClassName:
                      type: string
                      minLength: 1
                      maxLength: 253
                      description: The pods' priority class.
              required:
                - image
                - storage
              x-kubernetes-validations:
                - rule: "!has(self.restore) || has(oldSelf.restore)"
                  message: can only be set when the cluster is created
                  fieldPath: .restore
                - rule: "!has(self.restore) || !has(self.standby)"
                  message: cannot be combined with standby; remove restore once the cluster is running
                  fieldPath: .restore
            status:
              type: object
              properties:
                founded:
                  type: boolean
                  description: True once the cluster has been initialized. No pod initializes it again.
                promotion:
                  type: integer
                  minimum: 0
                  description: The last spec.standby.promotion that was carried out.
                login:
                  type: string
                  description: Identifies the password that was last set.
                role:
                  type: string
                  description: "The role of this site: primary, fenced or standby."
                leader:
                  type: string
                readyNodes:
                  type: integer
                  minimum: 0
                  description: The number of members that are up and have caught up.
                replicas:
                  type: integer
                  minimum: 0
                  description: The number of read replica pods.
                readyReplicas:
                  type: integer
                  minimum: 0
                  description: The number of read replicas that are serving reads.
                selector:
                  type: string
                  description: The label selector of the read replica pods, for autoscalers.
                conditions:
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                      reason:
                        type: string
                      message:
                        type: string
                      observedGeneration:
                        type: integer
                        minimum: 0
                      lastTransitionTime:
                        type: string
                    required:
                      - type
                      - status
                      - reason
                      - message
                      - observedGeneration
                      - lastTransitionTime
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
          required:
            - spec
          x-kubernetes-validations:
            - rule: self.metadata.name.matches('^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$') && !self.metadata.name.matches('-(nodes|replicas?)$')
              message: metadata.name must be at most 40 lower-case letters, digits and hyphens, begin with a letter, and not end in -nodes, -replica or -replicas
