import { apart } from "../engine/apart.ts";
import { IN_PROCESS_MEASURES } from "../measures/in-process.ts";
import { hotCopies, residentMemory } from "../measures/large-store.ts";
import { putLarge } from "../measures/put-large.ts";
import { loopDelays, writeAmplification } from "../measures/upkeep.ts";
import { type Suite } from "../suite.ts";

/** The engine in the process of its caller, beside others in theirs. */
export const embeddedSuite: Suite = {
  name: "embedded",
  description:
    "the storage engine in its caller's process: reads, durable writes, loads, scans, upkeep",
  measures: [
    ...IN_PROCESS_MEASURES.map((measure, index) => apart(measure, index)),
    putLarge(),
    ...loopDelays(),
    writeAmplification(),
    ...hotCopies(),
    residentMemory(),
  ],
};
