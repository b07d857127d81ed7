import { type Clock, MemoryBudget, type Reservation, TurnBudget } from "@kvs/env";

/**
 * A memory budget for reading long values. Each read reserves memory according to the value's
 * length.
 */
export interface ReaderMemory {
  /** Reserves memory for a value if enough is available immediately. */
  tryTake(valueBytes: number): ReleaseValue | undefined;
  /**
   * Reserves memory for a value, and waits until it is available.
   *
   * @param owner The read's `TurnBudget.owner`, as it was before the read first waited.
   */
  take(valueBytes: number, owner?: object): Promise<ReleaseValue>;
}

/** Call it once the value has been returned to the caller, or the read has failed. */
type ReleaseValue = () => void;

export const NOTHING_TO_RELEASE: ReleaseValue = () => undefined;

/** Shorter values come without asking: there are limits to the requests for them. */
export const LONG_BYTES: number = 64 << 10;
/** What a long value takes until it is sent, in its own length: as read, decoded, encoded, and the answer. */
const COPIES = 4;
/** A value is read in one turn, its answer may be written in the next, and is given to the connection in the one after. */
const TURNS_KEPT = 4;
/** A reader goes on if others have given nothing back for so long. */
const PATIENCE_MS = 2000;
/** Such readers go on together up to this multiple of the budget, and one by one beyond it. */
const OVERDRAFT = 1.25;

/**
 * Memory, and time of a turn, for long values on their way from their pages to whoever asked for them.
 *
 * 1. A reader waits before anything of the value is in memory: the row says how long it is.
 * 2. The memory is kept for some turns. Whoever keeps the value for longer, as an answer that is being
 *    sent, accounts for it by then; so nobody has to hand it on through all layers.
 * 3. A reader may hold some itself, as a sort does, and others who hold some may wait for it. None of them would
 *    ever go on: so one that waits while nothing is given back goes on without any.
 * 4. Each value is read in a turn of its own: sixty of 10 MB take a second.
 * 5. The readers of different owners take turns. They have no shares: rule 2 gives their memory back by itself.
 */
export class ValueMemory {
  readonly #memory: MemoryBudget;
  readonly #clock: Clock;
  readonly #turns: TurnBudget;
  readonly #willGive: () => boolean;
  /** When a reader last went on without memory. */
  #overdrawnMs = -Infinity;

  /** @param willGive Whether some of the memory is certain to come back without the help of those who wait. */
  constructor(memory: MemoryBudget, clock: Clock, willGive: () => boolean = () => false) {
    this.#willGive = willGive;
    this.#memory = memory;
    this.#clock = clock;
    this.#turns = TurnBudget.of(clock);
  }

  /** Takes memory for a value of so many bytes, unless somebody would have to wait. */
  tryTake(valueBytes: number): Reservation | undefined {
    return this.#turns.isSpent() ? undefined : this.#memory.tryTake(this.#bytesFor(valueBytes));
  }

  /** Takes memory as soon as there is some, and returns in a turn with time left. */
  async take(
    valueBytes: number,
    owner: object | undefined = this.#turns.owner,
  ): Promise<Reservation> {
    const bytes = this.#bytesFor(valueBytes);
    const reservation = await (this.#memory.tryTake(bytes) ?? this.#waitFor(bytes, owner));
    this.#turns.owner = owner;
    await this.#turns.wait();
    return reservation;
  }

  #waitFor(bytes: number, queue: object | undefined): Promise<Reservation> {
    const memory = this.#memory;
    let givenBytes: number | undefined;
    const isVain = (): boolean => {
      const isStill = givenBytes === memory.givenBytes;
      givenBytes = memory.givenBytes;
      return isStill && !this.#willGive() && this.#tryOverdraw(bytes);
    };
    return memory.takeUnlessVain(bytes, { clock: this.#clock, lookMs: PATIENCE_MS, isVain, queue });
  }

  /** Those who hold the memory may only be slow: if all who wait went on at once, that would end the process. */
  #tryOverdraw(bytes: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    const fits = this.#memory.usedBytes + bytes <= this.#memory.limitBytes * OVERDRAFT;
    if (!fits && nowMs - this.#overdrawnMs < PATIENCE_MS) return false;
    this.#overdrawnMs = nowMs;
    return true;
  }

  /** Takes memory for a reader that must not wait, since others wait for it. */
  charge(valueBytes: number): Reservation {
    return this.#memory.charge(this.#bytesFor(valueBytes));
  }

  /** Releases reservations in their order, after the turns of rule 2. */
  releaseLater(...reservations: readonly Reservation[]): void {
    let turns = TURNS_KEPT;
    const keep = (): void => {
      if (turns-- > 0) return this.#clock.defer(keep);
      for (const reservation of reservations) reservation.release();
    };
    keep();
  }

  #bytesFor(valueBytes: number): number {
    return Math.min(COPIES * valueBytes, this.#memory.limitBytes);
  }
}

/** The largest part of the pool `longReads` for which one read counts. */
const ONE_READ_PART = 3 / 4;

/**
 * The `ValueMemory` of a store's reads, of which only a few are under way at once. One thread runs them all, so more would end no
 * sooner. They would only fill the memory, and each long request of another caller would wait for them.
 */
export class ReadMemory implements ReaderMemory {
  /** For a reader that others may wait for: it does not wait for memory that they may hold. */
  readonly withoutWaiting: ReaderMemory = {
    tryTake: (valueBytes) => this.#charge(valueBytes),
    take: async (valueBytes) => this.#charge(valueBytes),
  };
  readonly #values: ValueMemory;
  readonly #reads: MemoryBudget;
  readonly #turns: TurnBudget;

  constructor(memory: MemoryBudget, clock: Clock) {
    this.#values = new ValueMemory(memory, clock);
    this.#reads = new MemoryBudget("longReads", memory);
    this.#turns = TurnBudget.of(clock);
  }

  tryTake(valueBytes: number): ReleaseValue | undefined {
    if (valueBytes <= LONG_BYTES) return NOTHING_TO_RELEASE;
    const read = this.#reads.tryTake(this.#bytesFor(valueBytes));
    if (read === undefined) return undefined;
    const value = this.#values.tryTake(valueBytes);
    if (value !== undefined) return () => this.#values.releaseLater(value, read);
    read.release();
    return undefined;
  }

  async take(
    valueBytes: number,
    owner: object | undefined = this.#turns.owner,
  ): Promise<ReleaseValue> {
    if (valueBytes <= LONG_BYTES) return NOTHING_TO_RELEASE;
    const bytes = this.#bytesFor(valueBytes);
    const read = this.#reads.tryTake(bytes) ?? (await this.#reads.takeInTurn(bytes, owner));
    const value = await this.#values.take(valueBytes, owner);
    return () => this.#values.releaseLater(value, read);
  }

  #charge(valueBytes: number): ReleaseValue {
    if (valueBytes <= LONG_BYTES) return NOTHING_TO_RELEASE;
    const value = this.#values.charge(valueBytes);
    return () => this.#values.releaseLater(value);
  }

  #bytesFor(valueBytes: number): number {
    return Math.min(COPIES * valueBytes, Math.ceil(ONE_READ_PART * this.#reads.limitBytes));
  }
}
