import type { ResourceLimits, Worker } from "node:worker_threads";

/**
 * Starts a thread whose source, or what was built from it, lies beside this file.
 *
 * @internal The declarations of `kvsdb` must compile without the types of Node.js.
 */
export function startWorker(
  name: "network-worker" | "compression-worker",
  workerData: unknown,
  resourceLimits: ResourceLimits = {},
): Worker {
  const { Worker } = process.getBuiltinModule("node:worker_threads");
  const file = `${name}.${import.meta.url.endsWith(".ts") ? "ts" : "js"}`;
  // What the process preloads, such as an agent that opens a port, is not meant to run twice.
  const { NODE_OPTIONS: _preloads, ...env } = process.env;
  return new Worker(new URL(file, import.meta.url), {
    workerData,
    resourceLimits,
    env,
    execArgv: [],
  });
}
