import { type StoreOptions } from "@kvs/txn";
import { fixtureSize } from "../../toolchain/seeds.ts";
import { type CrashSubject } from "../src/scenarios/storage/crash-explorer.ts";
import { Script, type ScriptStep, deletes, range } from "../src/scenarios/storage/script.ts";

/**
 * One operation of each kind: a put, splits in a batch that does not fit into memory, a checkpoint beside a write, a long
 * value, a group of writes, merges, vacuum, a clean close, a second tree. A sweep runs a script once for each of its disk
 * calls, so its time grows with the square of the script's length.
 */
export const SMALL_SCRIPT: CrashSubject = smallScriptWith(fixtureSize(16_384, 8192));

/** @param segmentBytes A few batches fill a segment. Smaller segments make more disk calls. */
export function smallScriptWith(segmentBytes: number): CrashSubject {
  // Four frames are fewer than the largest batch fills.
  const store: StoreOptions = {
    path: "store",
    memoryBytes: 4 * 4096,
    segmentBytes,
    startPosition: 2 ** 32 - 6000,
  };
  return {
    store,
    run: async (environment, model, hooks, more) => {
      const script = new Script({ environment, store: { ...store, ...more }, model, hooks });
      await script.run(STEPS);
      return script;
    },
  };
}

const STEPS: readonly ScriptStep[] = [
  (script) => script.put(0, 20),
  (script) => script.batch(range(0, 12, 900)),
  (script) => Promise.all([script.checkpoint(), script.put(1, 33)]),
  (script) => script.put(3, 4100),
  (script) => script.together(range(2, 5, 40)),
  (script) => script.batch(deletes(4, 12)),
  (script) => script.rest(),
  (script) => script.reopen(),
  (script) => script.openTree("other"),
  (script) => script.batch([...range(0, 2, 16, "other"), ...range(0, 1, 16)]),
];
