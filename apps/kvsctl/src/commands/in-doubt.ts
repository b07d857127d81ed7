import type { Database } from "@kvs/protocol";
import { type Invocation, withDatabase } from "../invocation.ts";
import { withSource } from "../with-source.ts";
import type { OfflineFlags } from "./encryption.ts";
import { withStoppedDatabase } from "./stopped-data.ts";

/** Flags of commands on prepared transactions: with a directory, of a stopped server. */
export type PreparedFlags = Partial<OfflineFlags>;

/** What these commands take of a database. */
type Prepared = Pick<Database, "inDoubt" | "commitPrepared" | "rollbackPrepared">;

/** Prints the prepared transactions that wait for their coordinator. */
export function listInDoubt(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  const list = async (prepared: Prepared): Promise<void> => {
    const waiting = await prepared.inDoubt();
    if (output.isJson) {
      for (const each of waiting) await output.value(each);
      return;
    }
    if (waiting.length === 0) return output.say("no transaction is in doubt");
    const rows = waiting.map(({ globalId, coordinator, preparedAtMs, keyCount }) => [
      globalId,
      coordinator,
      new Date(preparedAtMs).toISOString(),
      keyCount,
    ]);
    await output.table(["transaction", "coordinator", "prepared", "locked keys"], rows);
  };
  return withSource(invocation, list, { isOfStore: true });
}

/** Decides one, in place of its coordinator. A decision that was made before stays. */
export function decideInDoubt(
  invocation: Invocation,
  flags: PreparedFlags,
  decision: { readonly globalId: string; readonly isCommit: boolean },
): Promise<void> {
  const { globalId, isCommit } = decision;
  const { output } = invocation;
  return withPrepared(invocation, flags, async (prepared) => {
    if (isCommit) {
      const { version } = await prepared.commitPrepared(globalId);
      if (output.isJson) await output.value({ globalId, outcome: "committed", version });
      else await output.say(`committed transaction ${globalId} at version ${version}`);
      return;
    }
    await prepared.rollbackPrepared(globalId);
    if (output.isJson) await output.value({ globalId, outcome: "rolled-back" });
    else await output.say(`rolled back transaction ${globalId}`);
  });
}

/** Without a directory the running server is asked. */
async function withPrepared(
  invocation: Invocation,
  { dataDir, ...keys }: PreparedFlags,
  body: (prepared: Prepared) => Promise<void>,
): Promise<void> {
  if (dataDir === undefined) return withDatabase(invocation, body);
  return withStoppedDatabase({ dataDir, ...keys }, body);
}
