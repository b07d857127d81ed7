# Generated from apps/operator/src/resources.ts by `pnpm crds` in apps/operator.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvsdatabases.kvs.dev
spec:
  group: kvs.dev
  scope: Namespaced
  names:
    kind: KvsDatabase
    singular: kvsdatabase
    plural: kvsdatabases
    categories:
      - kvs
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.cluster
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: State
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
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
                cluster:
                  type: string
                  minLength: 1
                  maxLength: 40
                  description: The KvsCluster, in the same namespace. Change it after kvsctl has moved the tenant.
                name:
                  type: string
                  minLength: 1
                  maxLength: 63
                  description: "The name of the tenant, its database and its user. Default: the name of this resource."
                quotas:
                  default: {}
                  type: object
                  properties:
                    storage:
                      type: string
                      minLength: 1
                      maxLength: 20
                      description: The storage quota. Above this size, the tenant can only read and delete.
                      x-kubernetes-validations:
                        - rule: self.matches('^[1-9][0-9]*(Ki|Mi|Gi|Ti|k|M|G|T)$')
                          message: must be a whole number with a unit, such as 10Gi or 512Mi
                    requestsPerSecond:
                      type: integer
                      minimum: 0
                      description: The maximum number of requests per second on each node.
                    connections:
                      type: integer
                      minimum: 0
                      description: The maximum number of connections on each node.
                    memory:
                      type: string
                      minLength: 1
                      maxLength: 20
                      description: The maximum total memory for the tenant's queries on each node.
                      x-kubernetes-validations:
                        - rule: self.matches('^[1-9][0-9]*(Ki|Mi|Gi|Ti|k|M|G|T)$')
                          message: must be a whole number with a unit, such as 10Gi or 512Mi
                suspended:
                  default: false
                  description: Blocks the tenant's logins, but keeps its data.
                  type: boolean
                adopt:
                  default: false
                  description: Takes over an existing tenant or database with this name.
                  type: boolean
                onDelete:
                  default: Retain
                  description: Whether deleting the resource drops the tenant and its data.
                  type: string
                  enum:
                    - Retain
                    - Drop
              required:
                - cluster
              x-kubernetes-validations:
                - rule: "has(self.name) ? has(oldSelf.name) && self.name == oldSelf.name : !has(oldSelf.name)"
                  message: cannot be changed
                  fieldPath: .name
            status:
              type: object
              properties:
                tenantId:
                  type: string
                  description: Distinguishes this resource's tenant from another tenant with the same name.
                suspended:
                  type: boolean
                  description: Whether the operator has suspended the tenant.
                login:
                  type: string
                  description: Identifies the password that was last set.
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
