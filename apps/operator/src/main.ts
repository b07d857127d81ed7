/** The operator's process. It keeps no state, so a signal ends it at once. */
import { createServer } from "node:http";
import { pino } from "pino";
import { ClusterReconciler } from "./cluster-reconciler.ts";
import { Controller } from "./controller.ts";
import { DatabaseReconciler } from "./database-reconciler.ts";
import { Kubernetes } from "./kubernetes.ts";

const HEALTH_PORT = 8080;

// It uses no kubeconfig, with which it would act on whichever cluster its user has last chosen.
if (process.env["KUBERNETES_SERVICE_HOST"] === undefined) {
  console.error(
    "kvs-operator must run in a Kubernetes pod; install it with: helm install kvs-operator deploy/helm/kvs-operator",
  );
  process.exit(2);
}
const kubernetes = new Kubernetes();
const log = pino({
  base: null,
  timestamp: pino.stdTimeFunctions.isoTime,
  formatters: { level: (level) => ({ level }) },
});
const namespace = process.env["WATCH_NAMESPACE"] ?? "";

const controllers = [
  new Controller(kubernetes, {
    kind: "KvsCluster",
    namespace,
    log,
    open: (report) => new ClusterReconciler(kubernetes, report),
  }),
  new Controller(kubernetes, {
    kind: "KvsDatabase",
    namespace,
    log,
    open: (report) => new DatabaseReconciler(kubernetes, report),
  }),
];
for (const controller of controllers) controller.start();

createServer((request, response) => {
  const isWell = request.url === "/health" || controllers.every(({ isWatching }) => isWatching);
  response.writeHead(isWell ? 200 : 503).end(isWell ? "ok\n" : "not watching Kubernetes\n");
}).listen(HEALTH_PORT);

// The first process of a container has no default handlers.
for (const signal of ["SIGTERM", "SIGINT"]) process.on(signal, () => process.exit(0));
log.info({ namespace }, "started");
