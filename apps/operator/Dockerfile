# The Kubernetes operator: docs/operating/kubernetes.md. Build it in the root of the repository:
#   docker build -f apps/operator/Dockerfile -t kvs-operator:0.3.0 .
FROM node:26-slim AS build
WORKDIR /source
COPY . .
RUN node tools/toolchain/prepare.mjs
RUN node apps/operator/build.mjs /opt/kvs-operator

FROM node:26-slim
COPY --from=build /opt/kvs-operator /opt/kvs-operator
USER node
EXPOSE 8080
CMD ["node", "/opt/kvs-operator/kvs-operator.mjs"]
