/** One node of a `ServiceGroup`, as a process of its own. Its options are its argument, and requests come by IPC. */
import { createReadStream, createWriteStream, fdatasyncSync, openSync, writeSync } from "node:fs";
import { pipeline } from "node:stream/promises";
import { openReplica, openService, type Service, type ServiceMachine } from "@kvs/raft/node";
import { runCallers, runCallersUntil } from "../load.ts";
import { type Sample } from "../sample.ts";
import { CountingMachine } from "./counting-machine.ts";
import type { HostOptions, HostRequest, HostResponse } from "./service-group.ts";

const COMMAND_BYTES = 100;

interface Node {
  readonly service?: Service;
  submit(command: Uint8Array): Promise<unknown>;
  status(): { readonly leader: number | undefined; readonly term: number };
}

const options = JSON.parse(process.argv[2]!) as HostOptions;
const node = options.type === "replica" ? await openPlainReplica() : await openServiceNode();
let background: Promise<Sample> | undefined;
let isStopping = false;

process.on("message", (request: HostRequest) => {
  void execute(request).then((sample) =>
    process.send!({ ...node.status(), sample } satisfies HostResponse),
  );
});
process.on("disconnect", () => process.exit());
process.send!(node.status());

async function execute(request: HostRequest): Promise<Sample | undefined> {
  const submit = (): Promise<unknown> => node.submit(new Uint8Array(COMMAND_BYTES));
  if (request.type === "load") return await runCallers(request.callers, request.operations, submit);
  if (request.type === "start-load")
    background = runCallersUntil(request.callers, () => isStopping, submit);
  if (request.type === "snapshot") await node.service!.snapshot();
  if (request.type === "catch-up")
    await node.service!.read(() => undefined, { timeoutMs: Infinity });
  if (request.type !== "stop-load") return undefined;
  isStopping = true;
  return await background;
}

async function openPlainReplica(): Promise<Node> {
  const { self, path, ports } = options;
  const addressOf = (id: number): string => `ws://127.0.0.1:${ports[id - 1]}/`;
  const network = { cluster: 1, host: "127.0.0.1", port: ports[self - 1]!, addressOf };
  const replica = await openReplica(path, {
    self,
    members: [1, 2, 3],
    network,
    machine: new CountingMachine(),
  });
  return { submit: (command) => replica.node.submit(command), status: () => replica.node.stats() };
}

async function openServiceNode(): Promise<Node> {
  const { self, path, ports, statePath } = options;
  const addressOf = (id: number): string => `127.0.0.1:${ports[id - 1]}`;
  const members = { 1: addressOf(1), 2: addressOf(2), 3: addressOf(3) };
  const service = await openService(path, {
    self,
    ...(self in members ? { members } : { address: addressOf(self), join: members[1] }),
    machine: statePath === undefined ? counter() : largeState(statePath),
  });
  return { service, submit: (command) => service.submit(command), status: () => service.status() };
}

function counter(): ServiceMachine {
  let count = 0;
  return {
    apply: () => void count++,
    snapshot: () => count,
    restore: (saved: number) => (count = saved),
  };
}

/** A state on disk: a large file that commands do not change, and a checkpoint that is synced after each batch. */
function largeState(statePath: string): ServiceMachine {
  const checkpointFile = openSync(`${options.path}.checkpoint`, "w");
  return {
    apply: () => undefined,
    snapshot: () => () => createReadStream(statePath),
    async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
      await pipeline(chunks, createWriteStream(`${options.path}.state`, { flush: true }));
    },
    saveCheckpoint(checkpoint: Uint8Array): void {
      writeSync(checkpointFile, checkpoint, 0, checkpoint.length, 0);
      fdatasyncSync(checkpointFile);
    },
    loadCheckpoint: () => undefined, // a node of the benchmark starts only once
  };
}
