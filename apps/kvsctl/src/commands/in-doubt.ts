import type { Database } from "@kvs/protocol";
import type { Invocation } from "../invocation.ts";
import { withSource } from "../with-source.ts";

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
  decision: { readonly globalId: string; readonly isCommit: boolean },
): Promise<void> {
  const { globalId, isCommit } = decision;
  const { output } = invocation;
  const decide = async (prepared: Prepared): Promise<void> => {
    if (isCommit) {
      const { version } = await prepared.commitPrepared(globalId);
      if (output.isJson) await output.value({ globalId, outcome: "committed", version });
      else await output.say(`committed transaction ${globalId} at version ${version}`);
      return;
    }
    await prepared.rollbackPrepared(globalId);
    if (output.isJson) await output.value({ globalId, outcome: "rolled-back" });
    else await output.say(`rolled back transaction ${globalId}`);
  };
  return withSource(invocation, decide, { isOfStore: true });
}
