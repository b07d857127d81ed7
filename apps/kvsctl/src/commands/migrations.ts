import { migrationStatus, undeclare } from "@kvs/protocol";
import type { Invocation } from "../invocation.ts";
import { counted } from "../output.ts";
import { withSource } from "../with-source.ts";

/** Exit code 1 if the last `migrate` has failed. */
export function showMigrations(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const status = await migrationStatus(database);
    const { state, revision, error, migrations } = status;
    if (state === "failed") process.exitCode = 1;
    if (output.isJson) return output.value(status);
    const rows = migrations.map((each, at) => [
      at + 1,
      each.breaking ? `${each.name} (breaking)` : each.name,
      each.state,
      each.documentCount,
      new Date(each.updatedAtMs).toISOString(),
    ]);
    if (rows.length > 0)
      await output.table(["revision", "name", "state", "documents", "updated"], rows);
    if (state === "none") return output.line(`no definition is declared in ${database.name}`);
    return output.line(`revision ${revision}: ${state}${error === undefined ? "" : ` ${error}`}`);
  });
}

export function undeclareCollections(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const undeclared = await undeclare(database);
    if (output.isJson) return output.value({ undeclared });
    return output.say(
      `removed the declarations of ${counted(undeclared.length, "collection")}; ` +
        "the next migrate() call declares the collections in its definition",
    );
  });
}
