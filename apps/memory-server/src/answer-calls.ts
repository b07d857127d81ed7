/** What runs in a `Host`: its servers, and the calls to them, one after the other. */
import { isKvsError, unreachable } from "@kvs/env/internal";
import { parentPort } from "node:worker_threads";
import { Instance } from "./instance.ts";
import { SeededValues } from "./seeded-values.ts";
import type { Settings } from "./settings.ts";

export type Call = { readonly key: number } & (
  | {
      readonly type: "start";
      readonly settings: Settings;
      readonly port: number;
      readonly isPortFixed: boolean;
      readonly origin: Origin | undefined;
    }
  | { readonly type: "stop" | "reset" | "remove" }
);

/** Where a new server has its data from. A `fork` begins with a copy of those of another, and a `member` shares them. */
export interface Origin {
  readonly type: "fork" | "member";
  readonly key: number;
}

/** Is sent at any time, and answers no call. */
export interface Warning {
  readonly warning: string;
}

export type Answer =
  | { readonly port: number }
  | { readonly code: string; readonly problem: string };

/** By the key of the server. The members of a set have the same. */
const instances = new Map<number, Instance>();
const reportedKinds = new Set<string>();

/** Answers the calls of the thread or process that has started this one. */
export function answerCalls(): void {
  let last = Promise.resolve();
  (parentPort ?? process).on("message", (call: Call) => {
    last = last.then(async () => send(await answer(call)));
  });
  // A child process must not outlive its parent, even one that was killed.
  if (parentPort === null) process.on("disconnect", () => process.exit());
}

function send(message: Answer | Warning): void {
  if (parentPort === null) process.send!(message);
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A worker has no origin.
  else parentPort.postMessage(message);
}

async function answer(call: Call): Promise<Answer> {
  try {
    await execute(call);
    return { port: instances.get(call.key)?.portOf(call.key) ?? 0 };
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return { code: error.code, problem: error.message.slice(`${error.code}: `.length) };
  }
}

async function execute(call: Call): Promise<void> {
  switch (call.type) {
    case "start": {
      const instance = instances.get(call.key) ?? (await newInstance(call.origin, call.settings));
      instances.set(call.key, instance);
      return instance.start({ ...call, onDifference });
    }
    case "stop":
      return instances.get(call.key)!.stop(call.key);
    case "reset":
      return instances.get(call.key)!.reset();
    case "remove":
      return void instances.delete(call.key);
    default:
      return unreachable(call);
  }
}

async function newInstance(origin: Origin | undefined, { seed }: Settings): Promise<Instance> {
  if (origin === undefined)
    return new Instance(seed === undefined ? undefined : new SeededValues(seed));
  const instance = instances.get(origin.key)!;
  return origin.type === "member" ? instance : instance.fork();
}

/** Once for a server and all its forks: a suite would repeat the same command in each of its tests. */
function onDifference(kind: string, warning: string): void {
  if (reportedKinds.has(kind)) return;
  reportedKinds.add(kind);
  send({ warning });
}
