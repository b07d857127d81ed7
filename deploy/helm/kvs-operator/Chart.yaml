apiVersion: v2
name: kvs-operator
description: Runs clusters of KVS, and their tenants, on Kubernetes.
type: application
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.30.0-0"
