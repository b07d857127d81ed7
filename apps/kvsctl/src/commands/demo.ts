import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { GREETING, shellPathLine, variableLine } from "@kvs/server-app/shell-path";
import { DemoCluster, type DemoOptions } from "../demo/demo-cluster.ts";
import type { DemoNode } from "../demo/demo-node.ts";
import { CommandFailure, type Invocation } from "../invocation.ts";

/** Time for the nodes to start and to elect a leader. */
const READY_MS = 60_000;
const POLL_MS = 100;
const KILL = process.platform === "win32" ? "taskkill /f /pid" : "kill -9";
const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGBREAK"] as const;

/** Runs a throw-away cluster until Ctrl-C. On a terminal, Enter starts nodes again that have ended. */
export async function demo(invocation: Invocation, options: DemoOptions): Promise<void> {
  const stopping = new AbortController();
  const stop = (): void => stopping.abort();
  for (const signal of STOP_SIGNALS) process.on(signal, stop);
  const nodes = options.nodes === 1 ? "a server" : `${options.nodes} nodes`;
  await invocation.output.say(`Starting ${nodes} …`);
  const cluster = await DemoCluster.start(options);
  const killAll = (): void => cluster.kill();
  process.on("exit", killAll); // however this process ends, none is left behind
  try {
    const leader = await whenReady(cluster, stopping.signal);
    if (leader !== undefined) {
      await tell(invocation, cluster, leader);
      await watch(invocation, cluster, stopping.signal);
    }
  } finally {
    await invocation.output.say("\nStopping …");
    await cluster.stop();
    process.off("exit", killAll);
    for (const signal of STOP_SIGNALS) process.off(signal, stop);
  }
  await invocation.output.say("Stopped all nodes and removed their data.");
}

/** Waits until a node leads. @returns It; `undefined` if somebody wants to stop before. */
async function whenReady(cluster: DemoCluster, signal: AbortSignal): Promise<DemoNode | undefined> {
  const endMs = performance.now() + READY_MS;
  while (!signal.aborted) {
    const broken = cluster.nodes.find(({ hasEnded }) => hasEnded);
    if (broken !== undefined) {
      throw new CommandFailure(`${broken.name} did not start\n${broken.complaint}`);
    }
    if (performance.now() > endMs) {
      throw new CommandFailure(`no leader was elected within ${READY_MS / 1000} s`);
    }
    const leader = await cluster.leader();
    if (leader !== undefined) return leader;
    await sleep(POLL_MS);
  }
  return undefined;
}

async function tell({ output }: Invocation, cluster: DemoCluster, leader: DemoNode): Promise<void> {
  const { nodes, url, mongodbUri, folder, security } = cluster;
  if (output.isJson) {
    const listed = nodes.map(({ name, port, pid }) => ({ name, port, pid }));
    await output.value({
      url,
      ...(mongodbUri !== undefined && { mongodbUri }),
      leader: leader.name,
      folder,
      nodes: listed,
      ...(security && { variables: security.variables }),
    });
    return;
  }
  await output.table(
    ["node", "address", "process", ""],
    nodes.map((node) => {
      const { name, port, pid } = node;
      return [name, `127.0.0.1:${port}`, String(pid), node === leader ? "leader" : ""];
    }),
  );
  const others =
    nodes.length === 1 ? "press Enter here to restart it" : "the other nodes keep running";
  const variables = Object.entries({
    KVS_URL: url,
    ...(mongodbUri !== undefined && { MONGODB_URI: `'${mongodbUri}'` }),
    ...security?.variables,
  });
  const exports = variables.map(([name, value]) => variableLine({ [name]: value })).join("");
  await output.line(`
In another terminal:
${shellPathLine()}${exports}  kvsctl put greeting ${GREETING}
  kvsctl get greeting
  ${KILL} ${leader.pid}          # ${others}
  kvsctl cluster status
${security?.advice ?? ""}
Console: http${security ? "s" : ""}://127.0.0.1:${nodes.find((node) => node !== leader)?.port ?? leader.port}/
Data and logs: ${folder}
Ctrl-C stops everything and removes them.`);
}

/** Tells of nodes that end, and on a terminal starts them again; returns when it is time to stop. */
async function watch(
  { output }: Invocation,
  cluster: DemoCluster,
  signal: AbortSignal,
): Promise<void> {
  const isAttended = process.stdin.isTTY && output.isTerminal;
  const tellEnd = async (node: DemoNode): Promise<void> => {
    const how = await node.ended;
    const advice = isAttended ? "; press Enter to restart it" : "";
    if (!signal.aborted) await output.say(`${node.name} has exited (${how})${advice}`);
  };
  const restart = (): void => {
    for (const node of cluster.nodes.filter(({ hasEnded }) => hasEnded)) {
      node.restart();
      void output.say(`${node.name} is restarting (process ${node.pid})`);
      void tellEnd(node);
    }
  };

  const ends = Promise.all(cluster.nodes.map(tellEnd));
  const stopped = signal.aborted ? undefined : once(signal, "abort");
  if (isAttended) process.stdin.on("data", restart);
  await (isAttended ? stopped : Promise.race([stopped, ends]));
  if (isAttended) process.stdin.off("data", restart).pause();
  if (!signal.aborted) throw new CommandFailure("all nodes have exited");
}
