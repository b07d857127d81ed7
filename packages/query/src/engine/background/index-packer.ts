import { type Turns, compareBytes } from "@kvs/codec";
import { KvsError, assert } from "@kvs/env/internal";
import { type Evaluation, type Mutation, UNORDERED } from "@kvs/txn/internal";
import { type Catalog, withState } from "../../indexes/catalog.ts";
import { progressKey } from "../../indexes/index-rows.ts";
import { Backlog } from "../../indexes/packed/backlog.ts";
import { PackedSnapshot, type Slice } from "../../indexes/packed/packed-snapshot.ts";
import type { PackedIndex } from "../../indexes/packed/packed-view.ts";
import type { PackContext, PackedWrite } from "../../indexes/packed/packing.ts";
import {
  type Amount,
  generationOf,
  stateKey,
  stateRow,
} from "../../indexes/packed/pending-rows.ts";
import { CollectionView } from "../../plans/collection-view.ts";
import { BackgroundTask } from "../../rows/background-task.ts";
import { rowKey } from "../../rows/rows.ts";
import { type UpkeepDependencies, failBuild, fitting } from "./index-builder.ts";
import type { StepMemory } from "../../indexes/packed/step-memory.ts";

/** A few pending documents wait so long for others: each packing costs a commit, and leaves work for `maintain`. */
const GATHER_MS = 200;
/** Half a slice is packed at once. */
const URGENT_SLICES = 0.5;
/** The pause between two steps. A program that has nothing else to do ends in it. */
const STEP_MS = 1;
/** The pause after rows were found that are not durable. */
const DOUBT_MS = 10;
/** While documents wait, `maintain` gets so many times the time of the last packing, and at least one step. */
const MAINTAIN_SHARE = 2;
/** In simulations, so that a small collection takes many steps, and writers have to wait. */
const TINY = { documents: 4, gatherMs: 20 };

export interface IndexPackerDependencies extends UpkeepDependencies {
  readonly memory: StepMemory;
  /** Called when the index is no longer maintained, and the packer has ended. */
  readonly onGone: () => void;
}

/** Changes the state of the index. That may wait for a transaction, so it holds none of the memory that packers and searches need. */
type StateChange = () => Promise<void>;

/** The pause after a step, as `BackgroundTask` takes it, or the end of the build. */
type Next = number | undefined | StateChange;

/** What one step reads, all at one snapshot. */
interface Step {
  readonly snapshot: PackedSnapshot;
  readonly context: PackContext;
}

/**
 * The background work of one packed index: rules 3 to 5 of indexes/packed/packing.ts. Each step is one of three, and one commit:
 *
 *   pack       some pending documents, once they have gathered or are many
 *   build      the next documents of the collection, until the index is `ready`
 *   maintain   a slice of the kind's own work, after each of the other two, and for as long as they have nothing to do
 *
 * What it keeps in memory only chooses the next step, so any leader goes on where the last stopped. It has a task of its own,
 * because `IndexBuilder` waits for locks of documents, which a writer may hold while it waits for the packer.
 */
export class IndexPacker {
  readonly task: BackgroundTask;
  readonly #deps: IndexPackerDependencies;
  readonly #indexSpace: number;
  readonly #hasTinyLimits: boolean;
  readonly #slice: Amount;
  readonly #backlog: Backlog;
  readonly #turns: Turns;
  /** When to pack, on the monotonic clock. `Infinity` while nothing is known to be pending. */
  #packAtMs = -Infinity;
  /** Whether `maintain` may have work, and the time that it may take before the next packing. */
  #needsMaintenance = true;
  #maintenanceMs = -1;
  /** Whether the build has come to the end of the collection, and whether it goes before the next packing. */
  #isWalked = false;
  #isTurnOfBuild = false;
  #isStopped = false;

  constructor(deps: IndexPackerDependencies, index: PackedIndex) {
    const { rows, catalogs, hooks } = deps;
    const { slice } = index.packed;
    this.#deps = deps;
    this.#indexSpace = index.space;
    this.#hasTinyLimits = hooks.buggify("query.tiny-packs");
    this.#slice = this.#hasTinyLimits ? { ...slice, documents: TINY.documents } : slice;
    this.#turns = turnsUntilStopped(rows, () => this.#isStopped);
    this.task = new BackgroundTask(rows.clock, () => this.#backlog.during(this.#stepInMemory()));
    this.#backlog = new Backlog(rows.clock, index.name, this.#slice, () => this.#onGrowth());
    catalogs.backlogs.add(index.space, this.#backlog);
    this.task.wake(STEP_MS);
  }

  /** Lets waiting writers go on, and ends the step under way at its next pause. Waits for that. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#deps.catalogs.backlogs.remove(this.#indexSpace);
    return this.task.stop();
  }

  #onGrowth(): void {
    const nowMs = this.#deps.rows.clock.monotonicMs();
    const gatherMs = this.#hasTinyLimits ? TINY.gatherMs : GATHER_MS;
    const delayMs = this.#backlog.fills(URGENT_SLICES) ? 0 : gatherMs;
    this.#packAtMs = Math.min(this.#packAtMs, nowMs + delayMs);
    // A failing packer keeps its pause, however many commits come.
    if (this.task.failure === undefined) this.task.wake(Math.max(STEP_MS, this.#packAtMs - nowMs));
  }

  /** The wait comes before the catalog is read: the rows of an index that is dropped meanwhile are no longer whole. */
  async #stepInMemory(): Promise<number | undefined> {
    const { memory, space } = this.#deps;
    const next = await memory.run(space, () => this.#step());
    if (typeof next !== "function") return next;
    await next();
    return STEP_MS;
  }

  async #step(): Promise<Next> {
    if (this.#isStopped) return undefined;
    const { rows, catalogs, space } = this.#deps;
    const catalog = await catalogs.current(space);
    const index = this.#indexIn(catalog);
    if (index === undefined) {
      void this.stop().then(this.#deps.onGone);
      return undefined;
    }
    // The build's snapshot must have all writes that did not know the index.
    if (catalog.version > rows.publishedTs) return this.#untilDurable().then(() => DOUBT_MS);
    return this.#work(index);
  }

  async #work(index: PackedIndex): Promise<Next> {
    const isPackDue = this.#deps.rows.clock.monotonicMs() >= this.#packAtMs;
    const isBuilding = index.state === "building";
    const hasDocuments = isPackDue || (isBuilding && !this.#isWalked);
    if (this.#needsMaintenance && (this.#maintenanceMs >= 0 || !hasDocuments))
      await this.#maintain(index);
    else if (isBuilding && (this.#isTurnOfBuild || !isPackDue)) {
      this.#isTurnOfBuild = false;
      if (this.#isWalked) return () => this.#makeReady();
      return this.#build(index);
    } else if (isPackDue) await this.#pack(index);
    else return this.#untilPacking();
    return STEP_MS;
  }

  #untilPacking(): number | undefined {
    if (this.#packAtMs === Infinity) return undefined;
    return Math.max(STEP_MS, this.#packAtMs - this.#deps.rows.clock.monotonicMs());
  }

  #indexIn({ packed }: Catalog): PackedIndex | undefined {
    return packed.find(({ space }) => space === this.#indexSpace);
  }

  async #pack(index: PackedIndex): Promise<void> {
    this.#isTurnOfBuild = true;
    const pack = async ({ snapshot, context }: Step, documents: number): Promise<boolean> => {
      const slice = await snapshot.pendingSlice({ ...this.#slice, documents });
      assert(hasAscendingIds(slice), "pending documents are packed once each, in id order");
      if (!(await this.#commitSlice(index, context, slice))) return false;
      this.#backlog.endCount(slice.rest);
      return slice.rest.documents === 0;
    };
    let isDone = false;
    try {
      isDone = await fitting(this.#slice.documents, (documents) => {
        // In the turn of the snapshot: each commit is in the snapshot, or is heard of after this.
        this.#packAtMs = Infinity;
        this.#backlog.beginCount();
        return this.#atSnapshot(index, (step) => pack(step, documents));
      });
    } finally {
      if (!isDone) this.#packAtMs = -Infinity;
    }
  }

  /** Under a steady load `maintain` may never come to its end, so that does not keep the index from being ready. */
  async #makeReady(): Promise<void> {
    assert(this.#isWalked, "a packed index is ready only after its build has read every document");
    const { catalogs, space } = this.#deps;
    await catalogs.change(space, (entry) =>
      withState(entry, this.#indexSpace, "building", "ready"),
    );
  }

  async #build(index: PackedIndex): Promise<Next> {
    const { catalogs, space, requireRoom } = this.#deps;
    const key = progressKey(index);
    const build = async ({ snapshot, context }: Step, documents: number): Promise<void> => {
      const done = await context.collection.rows.read(key);
      const slice = await snapshot.buildSlice(done?.value, { ...this.#slice, documents });
      const asking = slice.last === undefined ? undefined : requireRoom();
      if (asking !== undefined) await asking;
      const mutations: Mutation[] =
        slice.last === undefined ? [] : [{ type: "put", key, value: slice.last }];
      // Later documents are pending. To wait for an empty slice would follow a stream of inserts for ever.
      if (await this.#commitSlice(index, context, { ...slice, mutations }))
        this.#isWalked = !slice.isFull;
      this.#needsMaintenance ||= this.#isWalked; // the kind may have put work off until the end
    };
    try {
      await fitting(this.#slice.documents, (documents) =>
        this.#atSnapshot(index, (step) => build(step, documents)),
      );
      return STEP_MS;
    } catch (error) {
      return () => failBuild(catalogs, space, index, error);
    }
  }

  async #maintain(index: PackedIndex): Promise<void> {
    const { clock } = this.#deps.rows;
    const [beganMs, allowedMs] = [clock.monotonicMs(), this.#maintenanceMs];
    this.#maintenanceMs = -1; // work that fails again and again must not keep documents from being packed
    await this.#atSnapshot(index, async ({ context }) => {
      const writes = await index.packed.maintain(context);
      if (writes === undefined) this.#needsMaintenance = false;
      else await this.#commit(context, writes, []);
    });
    this.#maintenanceMs = allowedMs - (clock.monotonicMs() - beganMs) - STEP_MS;
  }

  async #atSnapshot<T>(index: PackedIndex, body: (step: Step) => Promise<T>): Promise<T> {
    const { rows, catalogs, space } = this.#deps;
    const view = rows.view();
    try {
      const snapshot = new PackedSnapshot(view, space, index, this.#turns);
      const context: PackContext = {
        rows: await snapshot.packedRows(),
        turns: this.#turns,
        random: rows.random,
        hasTinyLimits: this.#hasTinyLimits,
        collection: new CollectionView(space, view, catalogs),
        isBuilding: index.state === "building" && !this.#isWalked,
        shared: catalogs.sharedFor(space),
      };
      return await body({ snapshot, context });
    } finally {
      view.close();
    }
  }

  /** @returns Whether the slice is done. */
  async #commitSlice(index: PackedIndex, context: PackContext, slice: Slice): Promise<boolean> {
    const { documents, mutations } = slice;
    if (mutations.length === 0) return true;
    const { clock } = this.#deps.rows;
    const beganMs = clock.monotonicMs();
    const writes = documents.length === 0 ? [] : await index.packed.pack(context, documents);
    this.#needsMaintenance = true; // also if the outcome is unknown
    const isDone = await this.#commit(context, writes, mutations);
    this.#maintenanceMs = MAINTAIN_SHARE * (clock.monotonicMs() - beganMs);
    return isDone;
  }

  /** Rule 4. @returns False if the index is gone, or is of another generation by now. */
  async #commit(
    { rows: { generation } }: PackContext,
    writes: readonly PackedWrite[],
    others: readonly Mutation[],
  ): Promise<boolean> {
    const { rows, catalogs, space } = this.#deps;
    const indexSpace = this.#indexSpace;
    const mutations = [stateRow(indexSpace, generation + 1), ...others];
    for (const write of writes) {
      assert((write.key[0] ?? 0) > 0, "the keys of a kind begin with 01 or more");
      mutations.push({ ...write, key: rowKey(indexSpace, write.key) });
      if (mutations.length % 1024 === 0) await this.#turns.wait();
    }
    const key = stateKey(indexSpace);
    const evaluate = async (): Promise<Evaluation> => {
      if (generationOf(await rows.readForWrite(key)) !== generation) return [];
      const catalog = await catalogs.current(space);
      return this.#indexIn(catalog) === undefined ? [] : { catalog, mutations };
    };
    return (await rows.write([key], evaluate, undefined, UNORDERED)) !== undefined;
  }

  /** A full disk has left a commit in doubt. This ends when it is durable, or says why not. */
  #untilDurable(): Promise<unknown> {
    return this.#deps.rows.write([], () => [], undefined, UNORDERED);
  }
}

function hasAscendingIds({ documents }: Slice): boolean {
  return documents.every(
    ({ idKey }, at) => at === 0 || compareBytes(documents[at - 1]!.idKey, idKey) < 0,
  );
}

/** The turns of a packer's steps. Once the packer is stopped, a step ends at its next pause. */
export function turnsUntilStopped(
  { budget }: UpkeepDependencies["rows"],
  isStopped: () => boolean,
): Turns {
  return {
    shortDocument: budget.shortDocument,
    wait: () => {
      if (!isStopped()) return budget.wait();
      const message = "the database was closed while pending documents were being packed";
      throw new KvsError("TXN_CLOSED", message, { outcome: "none" });
    },
  };
}
