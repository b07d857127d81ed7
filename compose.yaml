# One server, reached from this machine at port 5000: docker compose up --build --wait
name: kvs
services:
  kvs:
    build: .
    image: kvs
    environment:
      KVS_MODE: single
      KVS_NODE_ID: node1
      KVS_DATA_DIR: /data
      KVS_LOG_DIR: /logs
      # This file sets up no login and no TLS. The server is reached by containers of this network, and by this machine.
      KVS_INSECURE: "true"
    ports: ["127.0.0.1:5000:5000"]
    volumes: ["data:/data", "logs:/logs"]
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
volumes:
  data:
  logs:
