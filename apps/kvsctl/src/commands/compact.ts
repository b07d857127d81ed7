import { formatSize } from "@kvs/env/internal";
import { type CompactOptions, type Database } from "@kvs/protocol";
import type { Invocation } from "../invocation.ts";
import { withSource } from "../with-source.ts";

/** Gives disk space back, and says which nodes that has reached. */
export function compact(invocation: Invocation, { convert }: CompactOptions): Promise<void> {
  const { options, output } = invocation;
  const run = async (database: Database): Promise<void> => {
    const result = await database.compact({ convert });
    if (output.isJson) return output.value(result);
    const { bytesFreed, node = "the server", askedNodes } = result;
    await output.line(`${options.folder?.dataDir ?? node} freed ${formatSize(bytesFreed)}`);
    if (askedNodes.length > 0)
      await output.line(`compacting in the background: ${askedNodes.join(", ")}`);
  };
  return withSource(invocation, run, { isOfStore: true });
}

export function checkpoint(invocation: Invocation): Promise<void> {
  const run = async (database: Database): Promise<void> => {
    await database.checkpoint();
    await invocation.output.say("checkpoint complete");
  };
  return withSource(invocation, run, { isOfStore: true });
}
