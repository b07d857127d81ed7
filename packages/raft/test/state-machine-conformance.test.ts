import {
  type EntryBatch,
  gatherSnapshot,
  type SnapshotStream,
  type LogPoint,
  type StateMachine,
} from "../src/index.ts";
import { type StateMachineSubjects, stateMachineConformance } from "../src/conformance/index.ts";
import { expect, test } from "vitest";

import { ListMachine, text } from "./counter.ts";

const CASES = stateMachineConformance();

type Listing = StateMachine<readonly unknown[] | void> & { readonly items: readonly string[] };

/** Machines in memory: what they hold is gone when they are closed. */
function inMemory(make: () => Listing): StateMachineSubjects {
  return {
    create: () => ({
      open: () => Promise.resolve(make()),
      close: () => Promise.resolve(),
      describe: (machine) => JSON.stringify((machine as Listing).items),
    }),
    command: (random) => text(`item ${random.below(1000)}`),
  };
}

test.each(CASES)("a list in memory: $name", async ({ run }) => {
  await run(inMemory(() => new ListMachine()));
});

test("a correct machine passes if its commands are Buffers", async () => {
  const subjects = inMemory(() => new ListMachine());
  const command: StateMachineSubjects["command"] = (random) =>
    Buffer.from(subjects.command(random));

  expect(await refusals({ ...subjects, command })).toEqual([]);
});

/** A list that is saved with its point now and then, beside the process. */
class SavedList extends ListMachine implements StateMachine {
  readonly #saved: { items: string; point: LogPoint | undefined };
  readonly #saveEvery: number;

  constructor(saved: { items: string; point: LogPoint | undefined }, saveEvery = 7) {
    super();
    this.#saved = saved;
    this.#saveEvery = saveEvery;
    this.items.push(...(JSON.parse(saved.items) as string[]));
  }

  override apply(batch: EntryBatch, point: LogPoint): void {
    super.apply(batch, point);
    if (point.index - (this.#saved.point?.index ?? 0) >= this.#saveEvery) this.save(point);
  }

  override async restore(snapshot: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    await super.restore(snapshot, point);
    this.save(point);
  }

  durablePoint(): LogPoint | undefined {
    return this.#saved.point;
  }

  protected save(point: LogPoint): void {
    this.#saved.items = JSON.stringify(this.items);
    this.#saved.point = point;
  }
}

type Saved = ConstructorParameters<typeof SavedList>[0];

function onDisk(make: (place: Saved) => SavedList): StateMachineSubjects {
  return {
    ...inMemory(() => new ListMachine()),
    create: () => {
      const place: Saved = { items: "[]", point: undefined };
      return {
        open: () => Promise.resolve(make(place)),
        close: () => Promise.resolve(),
        describe: (machine) => JSON.stringify((machine as Listing).items),
      };
    },
  };
}

test.each(CASES)("a list that saves itself: $name", async ({ run }) => {
  await run(onDisk((place) => new SavedList(place)));
});

/** The cases that refuse state machines of a kind. */
async function refusals(subjects: StateMachineSubjects): Promise<string[]> {
  const names: string[] = [];
  for (const { name, run } of CASES) {
    try {
      await run(subjects);
    } catch {
      names.push(name);
    }
  }
  return names;
}

/** Counts slices: another slicing is another state. */
class SliceCounter extends ListMachine {
  override apply(batch: EntryBatch, point: LogPoint): void {
    super.apply(batch, point);
    this.items.push("slice");
  }
}

/** Adds a snapshot to what is there. */
class Hoarder extends ListMachine {
  override async restore(snapshot: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    const before = [...this.items];
    await super.restore(snapshot, point);
    this.items.unshift(...before);
  }
}

/** Has a result for the last entry of a slice only. */
class LastResult extends ListMachine {
  override apply(batch: EntryBatch, point: LogPoint): number[] {
    super.apply(batch, point);
    return [this.items.length];
  }
}

/** Keeps views of what it is given. */
class Keeper implements StateMachine {
  readonly #views: Uint8Array[] = [];

  get items(): string[] {
    return this.#views.map((view) => new TextDecoder().decode(view));
  }

  apply(batch: EntryBatch): void {
    for (let at = 1; batch.kind === "command" && at < batch.offsets.length; at++) {
      this.#views.push(batch.data.subarray(batch.offsets[at - 1], batch.offsets[at]));
    }
  }

  snapshot(): SnapshotStream {
    return [text(JSON.stringify(this.items))];
  }

  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    const items = JSON.parse(new TextDecoder().decode(await gatherSnapshot(snapshot))) as string[];
    this.#views.splice(0, this.#views.length, ...items.map(text));
  }
}

/** Shows in a snapshot what comes later, and applies that again. */
class Latecomer extends ListMachine {
  override *snapshot(): Generator<Uint8Array, void, undefined> {
    yield text(JSON.stringify(this.items));
  }
}

/** Tells a point that it has not stored. */
class Boaster extends SavedList {
  #point: LogPoint | undefined;

  override apply(batch: EntryBatch, point: LogPoint): void {
    super.apply(batch, point);
    this.#point = point;
  }

  override durablePoint(): LogPoint | undefined {
    return this.#point ?? super.durablePoint();
  }
}

/** Stores the point without the effect. */
class Splitter extends SavedList {
  readonly #place: Saved;

  constructor(place: Saved) {
    super(place);
    this.#place = place;
  }

  protected override save(point: LogPoint): void {
    this.#place.point = point;
  }
}

/** Leaves a restored snapshot in memory. */
class Lazy extends SavedList {
  override async restore(snapshot: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    const items = JSON.parse(new TextDecoder().decode(await gatherSnapshot(snapshot))) as string[];
    this.items.splice(0, this.items.length, ...items);
    this.appliedIndex = point.index;
  }
}

test("state machines that break a promise are refused by the case about it", async () => {
  expect(await refusals(inMemory(() => new SliceCounter()))).toContain(
    "the same entries make the same state, however they are sliced",
  );
  expect(await refusals(inMemory(() => new LastResult()))).toContain(
    "the same entries make the same state, however they are sliced",
  );
  expect(await refusals(inMemory(() => new Hoarder()))).toContain(
    "a snapshot takes the place of all that was there",
  );
  expect(await refusals(inMemory(() => new Keeper()))).toContain(
    "bytes that were applied may be reused, and are not written to",
  );
  expect(await refusals(inMemory(() => new Latecomer()))).toContain(
    "a snapshot that is read while entries are applied is of its point, or leads to the same",
  );
  expect(await refusals(onDisk((place) => new Boaster(place)))).toContain(
    "a state comes back as of its durable point, and goes on from there",
  );
  expect(await refusals(onDisk((place) => new Splitter(place)))).toContain(
    "a state comes back as of its durable point, and goes on from there",
  );
  expect(await refusals(onDisk((place) => new Lazy(place)))).toContain(
    "a restored snapshot is durable at once",
  );
});
