/**
 * What every state machine must do, as a list of checks for any test runner. A replica gives the same entries
 * in other slices, to other processes, after other histories: none of this may show in the state.
 */
import { createRandom } from "@kvs/env";

import { encodeConfiguration } from "../core/configuration.ts";
import { type EntryBatch, packPayloads } from "../core/entry.ts";
import { type SnapshotStream } from "../driver/state-machine.ts";
import { check } from "./check.ts";
import { FOUNDERS, Replica } from "./machine-replica.ts";
import { type StateMachineSubjects } from "./machine-subject.ts";

/** A test of one guarantee of a state machine. */
export interface StateMachineCase {
  readonly name: string;
  /** Runs the test, and throws if it fails. */
  readonly run: (subjects: StateMachineSubjects) => Promise<void>;
}

const ENTRIES = 120;

/** Returns tests for all guarantees of `StateMachine` that can be checked without a crash. */
export function stateMachineConformance(): readonly StateMachineCase[] {
  return [...applyCases(), ...snapshotCases(), ...streamCases(), ...durableCases()];
}

function applyCases(): StateMachineCase[] {
  return [
    {
      name: "the same entries make the same state, however they are sliced",
      run: async (subjects) => {
        const log = drawLog(subjects, 1);
        const states = new Set<string>();
        for (let seed = 0; seed < 6; seed++) {
          const replica = await Replica.open(subjects);
          await replica.applyAll(log, createRandom(seed));
          states.add(await replica.describe());
          await replica.close();
        }
        check(states.size === 1, "replicas agree");
      },
    },
    {
      name: "other commands make another state",
      run: async (subjects) => {
        const [one, two] = [await Replica.open(subjects), await Replica.open(subjects)];
        const empty = await one.describe();
        await one.applyAll(drawLog(subjects, 1), createRandom(1));
        await two.applyAll(drawLog(subjects, 2), createRandom(1));
        check((await one.describe()) !== empty, "the description shows what was applied");
        check((await one.describe()) !== (await two.describe()), "and which commands it was");
        await one.close();
        await two.close();
      },
    },
    {
      name: "entries that are no commands leave the state as it is",
      run: async (subjects) => {
        const replica = await Replica.open(subjects);
        await replica.applyAll(drawLog(subjects, 3), createRandom(3));
        const before = await replica.describe();
        const firstIndex = ENTRIES + 1;
        await replica.apply({ kind: "empty", term: 9, firstIndex, ...NO_BYTES });
        await replica.apply({
          kind: "configuration",
          term: 9,
          firstIndex: ENTRIES + 2,
          ...MEMBERS,
        });
        check((await replica.describe()) === before, "nothing of it shows");
        await replica.close();
      },
    },
    {
      name: "bytes that were applied may be reused, and are not written to",
      run: async (subjects) => {
        const [one, two] = [await Replica.open(subjects), await Replica.open(subjects)];
        for (const batch of drawLog(subjects, 4)) {
          const mine = { ...batch, data: new Uint8Array(batch.data) };
          await one.apply(mine);
          check(
            mine.data.join() === batch.data.join(),
            "the bytes are shared: nobody writes to them",
          );
          mine.data.fill(0xee);
          await two.apply(batch);
        }
        check((await one.describe()) === (await two.describe()), "the state keeps none of them");
        await one.close();
        await two.close();
      },
    },
  ];
}

function snapshotCases(): StateMachineCase[] {
  return [
    {
      name: "a snapshot makes another replica the same, now and later",
      run: async (subjects) => {
        const [one, two] = [await Replica.open(subjects), await Replica.open(subjects)];
        const log = drawLog(subjects, 5);
        const half = Math.floor(log.length / 2);
        await one.applyAll(log.slice(0, half), createRandom(5));
        await two.restore(one.machine.snapshot(), one.point);
        check((await one.describe()) === (await two.describe()), "at the snapshot's point");
        await one.applyAll(log.slice(half), createRandom(6));
        await two.applyAll(log.slice(half), createRandom(7));
        check((await one.describe()) === (await two.describe()), "and after more entries");
        await one.close();
        await two.close();
      },
    },
    {
      name: "a snapshot takes the place of all that was there",
      run: async (subjects) => {
        const [one, two] = [await Replica.open(subjects), await Replica.open(subjects)];
        await one.applyAll(drawLog(subjects, 6), createRandom(1));
        // An earlier point of another history: entries that were never committed are not applied, but
        // a state may be put back from a copy.
        await two.applyAll(drawLog(subjects, 7).slice(0, 5), createRandom(1));
        await two.restore(one.machine.snapshot(), one.point);
        check((await one.describe()) === (await two.describe()), "nothing older is left");
        await one.close();
        await two.close();
      },
    },
    {
      name: "a snapshot of an empty state is one",
      run: async (subjects) => {
        const [one, two] = [await Replica.open(subjects), await Replica.open(subjects)];
        await one.apply({ kind: "empty", term: 1, firstIndex: 1, ...NO_BYTES });
        const empty = await one.describe();
        await two.restore(one.machine.snapshot(), one.point);
        check((await two.describe()) === empty, "and restores to one");
        await one.close();
        await two.close();
      },
    },
  ];
}

/** A snapshot is a stream, which is read while the state goes on. */
function streamCases(): StateMachineCase[] {
  return [
    {
      name: "a snapshot that is read while entries are applied is of its point, or leads to the same",
      run: async (subjects) => {
        const [one, two] = [await Replica.open(subjects), await Replica.open(subjects)];
        const log = drawLog(subjects, 8);
        await one.applyAll(log.slice(0, 10), createRandom(1));
        const [snapshot, point] = [one.machine.snapshot(), one.point];
        await one.applyAll(log.slice(10, 60), createRandom(2));
        await two.restore(
          whileApplying(snapshot, () => one.applyFrom(log, log.length)),
          point,
        );
        await two.applyAll(log.slice(10), createRandom(3));
        check(
          (await one.describe()) === (await two.describe()),
          "no entry is missing or there twice",
        );
        await one.close();
        await two.close();
      },
    },
    {
      name: "a snapshot may come in any chunks, and be given up half way",
      run: async (subjects) => {
        const [one, two] = [await Replica.open(subjects), await Replica.open(subjects)];
        await one.applyAll(drawLog(subjects, 12), createRandom(1));
        for await (const chunk of one.machine.snapshot()) {
          check(chunk.length > 0, "a chunk has bytes");
          break;
        }
        await two.restore(inBytes(one.machine.snapshot()), one.point);
        check((await one.describe()) === (await two.describe()), "it is the same snapshot");
        await one.close();
        await two.close();
      },
    },
  ];
}

/** For states that survive crashes by themselves; those in memory have nothing to show here. */
function durableCases(): StateMachineCase[] {
  return [
    {
      name: "a durable point is one that was reached, and never goes back",
      run: async (subjects) => {
        const replica = await Replica.open(subjects);
        if (replica.machine.durablePoint === undefined) return await replica.close();
        check(replica.durableIndex() === 0, "an empty state has none");
        let known = 0;
        for (const batch of drawLog(subjects, 9)) {
          await replica.apply(batch);
          const index = replica.durableIndex();
          check(index >= known && index <= replica.point.index, "it lies between the last and now");
          known = index;
        }
        await replica.close();
      },
    },
    {
      name: "a state comes back as of its durable point, and goes on from there",
      run: async (subjects) => {
        const log = drawLog(subjects, 10);
        const replica = await Replica.open(subjects);
        if (replica.machine.durablePoint === undefined) return await replica.close();
        for (let until = 15; until <= log.length; until += 35) {
          await replica.applyFrom(log, until);
          const before = replica.durableIndex();
          await replica.reopen();
          check(replica.durableIndex() >= before, "what was durable is there");
          await checkState(subjects, { replica, log });
        }
        await replica.applyFrom(log, log.length);
        await checkState(subjects, { replica, log });
        await replica.close();
      },
    },
    {
      name: "a restored snapshot is durable at once",
      run: async (subjects) => {
        const [one, two] = [await Replica.open(subjects), await Replica.open(subjects)];
        const log = drawLog(subjects, 11);
        await one.applyAll(log, createRandom(1));
        if (two.machine.durablePoint !== undefined) {
          await two.restore(one.machine.snapshot(), one.point);
          check(two.durableIndex() === one.point.index, "its point is the durable one");
          await two.reopen();
          check(two.point.index === one.point.index, "after a reopening, too");
          check((await two.describe()) === (await one.describe()), "with the state");
        }
        await one.close();
        await two.close();
      },
    },
  ];
}

const NO_BYTES = packPayloads([new Uint8Array(0)]);
const MEMBERS = packPayloads([encodeConfiguration(FOUNDERS)]);

/** Passes a snapshot on, and lets something happen behind its first chunk. */
async function* whileApplying(
  snapshot: SnapshotStream,
  apply: () => Promise<void>,
): AsyncGenerator<Uint8Array, void, undefined> {
  let isFirst = true;
  for await (const chunk of snapshot) {
    yield chunk;
    if (isFirst) await apply();
    isFirst = false;
  }
}

/** Passes a snapshot on in chunks of a byte or a few, in one and the same buffer. */
async function* inBytes(snapshot: SnapshotStream): AsyncGenerator<Uint8Array, void, undefined> {
  const shared = new Uint8Array(7);
  for await (const chunk of snapshot) {
    for (let at = 0; at < chunk.length; at += shared.length) {
      const part = chunk.subarray(at, at + shared.length);
      shared.set(part);
      yield shared.subarray(0, part.length);
    }
  }
}

/** Whether a replica is as one that applied the same entries without a break. */
async function checkState(
  subjects: StateMachineSubjects,
  { replica, log }: { readonly replica: Replica; readonly log: readonly EntryBatch[] },
): Promise<void> {
  const model = await Replica.open(subjects);
  await model.applyFrom(log, replica.point.index);
  const isSame = (await model.describe()) === (await replica.describe());
  check(isSame, `the state is that of entry ${replica.point.index}`);
  await model.close();
}

/** One entry a batch, so that any prefix is one of batches. Terms rise, and some entries are no commands. */
function drawLog(subjects: StateMachineSubjects, seed: number): EntryBatch[] {
  const random = createRandom(seed);
  let term = 1;
  return Array.from({ length: ENTRIES }, (_, at) => {
    const firstIndex = at + 1;
    if (!random.chance(0.05)) {
      const payloads = packPayloads([subjects.command(random)]);
      return { kind: "command", term, firstIndex, ...payloads };
    }
    term++;
    return { kind: "empty", term, firstIndex, ...NO_BYTES };
  });
}
