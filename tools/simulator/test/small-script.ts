import { type StoreOptions } from "@kvs/txn";
import { type CrashSubject } from "../src/scenarios/storage/crash-explorer.ts";
import { Script, type ScriptStep, deletes, range } from "../src/scenarios/storage/script.ts";

/** Four frames, fewer than the largest batch fills; segments that a few batches fill. */
const STORE: StoreOptions = {
  path: "store",
  memoryBytes: 4 * 4096,
  segmentBytes: 8192,
  startPosition: 2 ** 32 - 6000,
};

/**
 * One operation of each kind: a put, splits in a batch that does not fit into memory, a checkpoint beside a write, a long
 * value, a group of writes, merges, vacuum, a clean close, a second tree. A sweep runs a script once for each of its disk
 * calls, so its time grows with the square of the script's length.
 */
export const SMALL_SCRIPT: CrashSubject = {
  store: STORE,
  run: async (environment, model, hooks, more) => {
    const script = new Script({ environment, store: { ...STORE, ...more }, model, hooks });
    await script.run(STEPS);
    return script;
  },
};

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
