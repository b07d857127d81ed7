/** The three ways in which KVS runs for the rows of search. */
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { MemoryGroup, Sandbox } from "@kvs/chaos-tool/loads";
import { connect } from "@kvs/client";
import { type Database } from "@kvs/protocol";
import { open } from "@kvs/query";
import { cpuMicrosOf } from "../cpu.ts";
import { type Sample } from "../sample.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { shortcutsOff } from "../shortcuts-off.ts";
import { CACHE_BYTES } from "../stores/embedded-store.ts";
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";

export type KvsForm = "embedded" | "server" | "small-server";

export interface KvsSubject extends Subject {
  readonly database: Database;
  /** Of a server. */
  readonly pid: number | undefined;
  readonly note: string | undefined;
}

const SMALL_SERVER_BYTES: number = 512 << 20;

/** Opens an empty database. A small server runs in a control group, which also counts what the system caches of its files. */
export async function openKvs(
  form: KvsForm,
  context: RunContext,
  clientOptions: { readonly timeoutMs?: number } = {},
): Promise<KvsSubject> {
  const folder = mkdtempSync(join(context.folder, "search-"));
  const sandbox = Sandbox.create();
  sandbox.later(() => rmSync(folder, { recursive: true, force: true }));
  if (form === "embedded") {
    const database = await open(folder, { memoryBytes: CACHE_BYTES, shortcutsOff: shortcutsOff() });
    const close = (): Promise<void> => database.close().finally(() => sandbox.clean());
    return { database, pid: undefined, note: undefined, close };
  }
  const isSmall = form === "small-server";
  const group =
    isSmall && !context.isQuick ? MemoryGroup.create(sandbox, SMALL_SERVER_BYTES) : undefined;
  const settings = isSmall ? ["--total-memory", String(SMALL_SERVER_BYTES)] : [];
  const server = await KvsServer.startProgram(folder, { prefix: group?.command ?? [], settings });
  const database = await connect(server.url("app"), clientOptions);
  return {
    database,
    pid: server.pid,
    note:
      isSmall && group === undefined ? "with --total-memory, but in no control group" : undefined,
    close: async () => {
      await database.close();
      await server.kill();
      sandbox.clean();
    },
  };
}

const LOOK_MS = 100;
/** Longer than the packer waits before it packs a few documents. */
const QUIET_MS = 1500;
/** A process that takes less of a core than this is at rest. */
const QUIET_SHARE = 0.15;

/**
 * Returns the rate of some work, including all that it leaves to the background: packing, merging and checkpoints. The time ends
 * when the process last did anything before it came to rest.
 */
export async function runUntilAtRest(
  { pid }: Pick<KvsSubject, "pid">,
  { isQuick }: RunContext,
  operations: number,
  work: () => Promise<unknown>,
): Promise<Sample> {
  const [startMs, startMicros] = [performance.now(), cpuMicrosOf(pid)];
  await work();
  let busy = { atMs: performance.now(), micros: cpuMicrosOf(pid) };
  const quietMs = isQuick ? 0 : QUIET_MS;
  for (let last = busy; last.atMs - busy.atMs < quietMs;) {
    await sleep(LOOK_MS);
    const now = { atMs: performance.now(), micros: cpuMicrosOf(pid) };
    if (now.micros - last.micros > QUIET_SHARE * 1000 * (now.atMs - last.atMs)) busy = now;
    last = now;
  }
  return {
    value: (operations / (busy.atMs - startMs)) * 1000,
    cpuMicrosPerOp: (busy.micros - startMicros) / operations,
  };
}
