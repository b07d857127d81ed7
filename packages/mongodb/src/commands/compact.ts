import { quote } from "@kvs/env/internal";
import { compactStore } from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { mongoError, unsupported } from "./errors.ts";
import { collectionOf, membersOf } from "./members.ts";

/** `compact`. All collections share their files, so it compacts the whole store, whichever one is named. */
export async function compact(command: Command, { executor, context }: Scope): Promise<Reply> {
  const name = collectionOf(command);
  const isDryRun = membersOf(command).flag("dryRun") === true;
  const [found] = await executor.execute({ type: "collections", name }, context);
  if (found === undefined) {
    throw mongoError(
      "NamespaceNotFound",
      `cannot compact ${quote(name)}: the collection does not exist`,
    );
  }
  if (found.options.viewOn !== undefined) {
    throw mongoError(
      "CommandNotSupportedOnView",
      `${quote(name)} is a view; compact the underlying collection instead`,
    );
  }
  if (isDryRun) return estimate(command);
  const { bytesFreed } = await compactStore(executor, context);
  return { bytesFreed };
}

/** Counts the pages that are free already. A compaction also removes old versions and shortens the logs. */
function estimate({ caller }: Command): Reply {
  const estimatedBytesFreed = caller.freePageBytes?.();
  if (estimatedBytesFreed !== undefined) return { estimatedBytesFreed };
  throw unsupported("compact with dryRun when the server serves an embedded database");
}
