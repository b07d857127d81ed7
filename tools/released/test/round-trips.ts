/** A released server knows neither BEGIN_AHEAD nor AT_COMMIT, and would ignore the count of writes in a COMMIT. */
import { connect } from "@kvs/client";
import { type Transaction } from "@kvs/protocol";
import { expect, vi } from "vitest";
import { PATIENCE_MS, RunningNodes, type ServerProgram } from "./running-nodes.ts";

export async function writeAtCommitWhileHalfUpgraded(
  folder: string,
  released: ServerProgram,
): Promise<void> {
  await using nodes = await RunningNodes.start(folder, ["n1"]);
  await nodes.join("n2", released);
  await using admin = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  await using db = await connect(nodes.url, { timeoutMs: PATIENCE_MS });

  // The client learns of each new leader from the refusal of its begin.
  for (const [at, leader] of ["n1", "n2", "n1"].entries()) {
    await vi.waitFor(async () => {
      if ((await nodes.whenWhole()) !== leader) await admin.cluster().transferLeadership(leader);
    }, PATIENCE_MS);
    const body = async (tx: Transaction): Promise<void> => {
      tx.atCommit.collection("marks").insert({ at });
      tx.atCommit.put(at, leader, { ifVersion: 0 });
    };

    await db.transaction(body);

    await expect(db.transaction(body)).rejects.toMatchObject({
      code: "VERSION_MISMATCH",
      details: { atCommit: 1 },
    });
    expect([await db.kv.get(at), await db.collection("marks").count()]).toEqual([leader, at + 1]);
  }
}
