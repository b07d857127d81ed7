import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type Disk, type Environment, readFullyAt, sleep, writeFullyAt } from "@kvs/env/internal";
import { type Principal } from "@kvs/protocol";
import { type SimHost, Simulation, type SimulationOptions } from "@kvs/sim";
import { type AuditRecord } from "../src/audit/audit-format.ts";
import { AuditLog, type AuditOptions } from "../src/audit/audit-log.ts";
import { readAudit } from "../src/audit/read-audit.ts";

export const FOLDER = "audit";
export const ANN: Principal = {
  type: "user",
  name: "ann",
  method: "password",
  connection: 7,
  address: "192.0.2.1",
};

/** Runs a body that controls the host `server`, in virtual time. The body outlives the host's crashes. */
export async function withHost(
  body: (host: SimHost, wait: (ms: number) => Promise<void>) => Promise<void>,
  options: Partial<SimulationOptions> = {},
): Promise<void> {
  const simulation = new Simulation({ seed: 1, ...options });
  const host = simulation.addHost("server");
  let isDone = false;
  simulation.addHost("test", {
    main: async ({ clock }) => {
      await body(host, (ms) => sleep(clock, ms));
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 30 * 86_400_000 });
  if (!isDone) throw new Error("the body did not end");
}

export async function openLog(
  environment: Environment,
  options: Partial<AuditOptions> = {},
): Promise<AuditLog> {
  const log = new AuditLog(environment, { directory: FOLDER, rules: "all", ...options }, "n1");
  await log.open();
  return log;
}

/** Notes an event that differs from the others by its number. */
export function noteNumber(log: AuditLog, number: number): void {
  log.note({
    category: "login",
    action: "login",
    principal: ANN,
    outcome: "ok",
    details: { number },
  });
}

export async function recordsOf(environment: Environment): Promise<AuditRecord[]> {
  const records: AuditRecord[] = [];
  for await (const item of readAudit(environment, { directory: FOLDER })) {
    if (item.type === "record") records.push(item.record);
    if (item.type === "damage") throw new Error(`damage after record ${item.afterSeq}`);
  }
  return records;
}

export function numbersOf(records: readonly AuditRecord[]): number[] {
  return records.flatMap(
    ({ details }) => (details as { number: number } | undefined)?.number ?? [],
  );
}

export async function pathsOf(disk: Disk): Promise<string[]> {
  const names = await disk.list(FOLDER);
  return names.filter((name) => name.endsWith(".jsonl")).map((name) => `${FOLDER}/${name}`);
}

export async function readText(disk: Disk, path: string): Promise<string> {
  const file = await disk.open(path, { readOnly: true });
  const bytes = new Uint8Array(await file.size());
  await readFullyAt(file, bytes, 0);
  await file.close();
  return decodeUtf8(bytes);
}

export async function writeText(
  disk: Disk,
  path: string,
  text: string | Uint8Array,
): Promise<void> {
  const file = await disk.open(path, { create: true });
  await file.truncate(0);
  await writeFullyAt(file, typeof text === "string" ? encodeUtf8(text) : text, 0);
  await file.close();
}
