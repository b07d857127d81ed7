import { encodeConfiguration } from "../core/configuration.ts";
import { packPayloads } from "../core/entry.ts";
import { type GroupLog } from "./group-log.ts";

/** Appends a configuration in which this node is the only voter. */
export async function writeSoleVoter(log: GroupLog, nodeId: number): Promise<void> {
  const { hardState, lastIndex } = log.image();
  const configuration = { incoming: [nodeId], outgoing: [], learners: [], witnesses: [] };
  const term = hardState.term + 1;
  log.write({
    hardState: { ...hardState, term, votedFor: 0 },
    newBase: undefined,
    cutFrom: 0,
    entries: [
      {
        kind: "configuration",
        term,
        firstIndex: lastIndex + 1,
        ...packPayloads([encodeConfiguration(configuration)]),
      },
    ],
  });
  await log.sync();
}
