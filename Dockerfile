# The server and kvsctl, for containers: docs/operating/containers.md.
# Debian rather than Alpine: its perl sets the lock that a copy of the data folder cannot undo (packages/node/src/disk/file-lock.ts).
FROM node:26-slim AS build
WORKDIR /source
COPY . .
RUN node tools/toolchain/prepare.mjs
RUN npm pack --pack-destination /tmp
RUN npm install --omit=dev --no-audit --no-fund --prefix /opt/kvs /tmp/kvsdb-*.tgz @aws-sdk/client-s3@3

FROM node:26-slim
COPY --from=build /opt/kvs /opt/kvs
# Named volumes take over owner and mode of these folders.
RUN mkdir -p /data /logs && chown node:node /data /logs
ENV PATH=/opt/kvs/node_modules/.bin:$PATH KVS_HOST=0.0.0.0 KVS_DATA_DIR=/data
USER node
WORKDIR /data
EXPOSE 5000
# Swarm kills unhealthy containers, so any answer counts: a restart mends no full disk or expired certificate, and would hit all nodes.
# A restore or a recovery may take hours before the port opens. The start period ends with the first answer.
# 426 means that the port takes only TLS. The check sends no secret, so it need not verify its own server.
HEALTHCHECK --interval=10s --timeout=5s --start-period=24h --retries=12 CMD NODE_TLS_REJECT_UNAUTHORIZED=0 node --no-warnings -e "const ask = (scheme) => fetch(scheme + '://127.0.0.1:' + (process.env.KVS_PORT || 5000) + '/health'); ask('http').then((plain) => plain.status === 426 ? ask('https') : plain).then(() => process.exit(0), () => process.exit(1))"
CMD ["kvs-server"]
