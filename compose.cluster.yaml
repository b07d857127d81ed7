# Three servers, reached from this machine at the ports 5001 to 5003: docker compose -f compose.cluster.yaml up --build --wait
name: kvs-cluster
x-node:
  &node # Each service gets a tag of its own: builds that run at once fail if they share one. The images share their layers.
  build: .
  init: true
  read_only: true
  healthcheck:
    # Whether requests are answered: `up --wait` waits for that.
    test: >-
      node -e "fetch('http://127.0.0.1:5000/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"
    interval: 5s
    timeout: 5s
    start_period: 60s
  restart: unless-stopped
  stop_grace_period: 10s
x-environment: &environment
  KVS_MODE: cluster
  # The same for each node. They are called by the names of their services, whatever their addresses are today.
  KVS_CLUSTER_NODES: node1=node1:5000,node2=node2:5000,node3=node3:5000
  KVS_DATA_DIR: /data
  KVS_LOG_DIR: /logs
  # This file sets up no login and no TLS. The nodes are reached by containers of this network, and by this machine.
  KVS_INSECURE: "true"
services:
  node1:
    <<: *node
    environment: { <<: *environment, KVS_NODE_ID: node1 }
    ports: ["127.0.0.1:5001:5000"]
    volumes: ["data1:/data", "logs1:/logs"]
  node2:
    <<: *node
    environment: { <<: *environment, KVS_NODE_ID: node2 }
    ports: ["127.0.0.1:5002:5000"]
    volumes: ["data2:/data", "logs2:/logs"]
  node3:
    <<: *node
    environment: { <<: *environment, KVS_NODE_ID: node3 }
    ports: ["127.0.0.1:5003:5000"]
    volumes: ["data3:/data", "logs3:/logs"]
volumes:
  data1:
  data2:
  data3:
  logs1:
  logs2:
  logs3:
