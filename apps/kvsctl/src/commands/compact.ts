import { formatSize } from "@kvs/env/internal";
import { type CompactOptions } from "@kvs/protocol";
import { type Invocation, withDatabase } from "../invocation.ts";

/** Gives disk space back, and says which nodes that has reached. */
export function compact(invocation: Invocation, { convert }: CompactOptions): Promise<void> {
  const { output } = invocation;
  return withDatabase(invocation, async (database) => {
    const result = await database.compact({ convert });
    if (output.isJson) return output.value(result);
    const { bytesFreed, node = "the server", askedNodes } = result;
    await output.line(`${node} freed ${formatSize(bytesFreed)}`);
    if (askedNodes.length > 0)
      await output.line(`compacting in the background: ${askedNodes.join(", ")}`);
  });
}

export function checkpoint(invocation: Invocation): Promise<void> {
  return withDatabase(invocation, async (database) => {
    await database.checkpoint();
    await invocation.output.say("checkpoint complete");
  });
}
