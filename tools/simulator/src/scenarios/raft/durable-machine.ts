import { type Environment, Mutex } from "@kvs/env";
import {
  DiskSnapshotStore,
  type EntryBatch,
  gatherSnapshot,
  type LogPoint,
  chunksOf,
} from "@kvs/raft/internal";
import { type MachineWitness, RegisterMachine } from "./register-machine.ts";

/** Entries between two saves, at least. */
const SAVE_ENTRIES = 7;

/**
 * Registers that survive crashes by themselves, as a storage engine does whose log is synced when it
 * likes: later than the Raft log, with the applied index beside the effects.
 */
export class DurableMachine extends RegisterMachine {
  readonly #told: MachineWitness;
  readonly #file: DiskSnapshotStore;
  readonly #saving = new Mutex();
  #durable: LogPoint | undefined;
  #point: LogPoint | undefined;
  #failure: { readonly error: unknown } | undefined;

  private constructor(witness: MachineWitness, file: DiskSnapshotStore) {
    super(witness);
    this.#told = witness;
    this.#file = file;
  }

  /** Loads what survived. */
  static async open(
    environment: Environment,
    path: string,
    witness: MachineWitness,
  ): Promise<DurableMachine> {
    const file = new DiskSnapshotStore(environment, path);
    const machine = new DurableMachine(witness, file);
    const stored = await file.load();
    if (stored === undefined) return machine;
    machine.load(await gatherSnapshot(chunksOf(stored)));
    machine.#durable = stored.point;
    witness.restored(stored.point, machine.hash);
    witness.durable(stored.point.index); // the process before may have died before it said so
    return machine;
  }

  durablePoint(): LogPoint | undefined {
    return this.#durable;
  }

  /** Waits for a save that is under way: nobody may open the file before. */
  async idle(): Promise<void> {
    await this.#saving.run(() => Promise.resolve());
  }

  override apply(batch: EntryBatch, point: LogPoint): void {
    // An engine that lost its disk stops its replica at the next entry.
    if (this.#failure !== undefined) throw this.#failure.error;
    super.apply(batch, point);
    this.#point = point;
    if (point.index - (this.#durable?.index ?? 0) >= SAVE_ENTRIES && !this.#saving.isHeld) {
      void this.#saveLater();
    }
  }

  override async restore(image: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    // A save under way sees the old state with its point, or the new one with its own.
    await this.#saving.run(async () => {
      await super.restore(image, point);
      this.#point = point;
      await this.#save(point, this.encode());
    });
  }

  async #saveLater(): Promise<void> {
    try {
      await this.#saving.run(() => this.#save(this.#point!, this.encode()));
    } catch (error) {
      this.#failure ??= { error };
    }
  }

  async #save(point: LogPoint, image: Uint8Array): Promise<void> {
    if (point.index <= (this.#durable?.index ?? 0)) return;
    const draft = await this.#file.draft("made");
    await draft.append(image);
    await draft.save(point);
    this.#durable = point;
    this.#told.durable(point.index);
  }
}
