import { type ClientOptions, type ConnectedDatabase } from "@kvs/client";
import { expect } from "vitest";
import { PATIENCE_MS, RunningNodes } from "./running-nodes.ts";

/** More than the 4,096 requests that a connection may have in flight. */
const BURST = 5000;

/** A client commits a transaction on today's server, behind a burst of puts that wait for its lock. */
export async function commitBehindBurst(
  folder: string,
  connect: (url: string, options?: ClientOptions) => Promise<ConnectedDatabase>,
): Promise<void> {
  await using nodes = await RunningNodes.start(folder, ["n1"]);
  await using database = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  await database.kv.put("key", -2);
  const tx = await database.begin();
  await tx.put("key", -1);

  const puts = Array.from({ length: BURST }, (_, index) => database.kv.put("key", index));
  await tx.get("key"); // the commit is then sent after the puts
  const results = await Promise.all([tx.commit(), ...puts]);

  const versions = results.map(({ version }) => version);
  expect(versions).toEqual(versions.toSorted((a, b) => a - b));
  expect(await database.kv.get("key")).toBe(BURST - 1);
  // Had the commit waited, the puts would have run into their lock timeout.
  const metrics = await fetch(`http://127.0.0.1:${nodes.founders[0]!.port}/metrics`);
  expect(metrics.status).toBe(200);
  expect(await metrics.text()).not.toContain("TXN_LOCK_TIMEOUT");
}
