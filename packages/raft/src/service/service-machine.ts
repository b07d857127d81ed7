/**
 * The state that a service replicates, and the code that changes it.
 *
 * Every node applies the same commands in the same order, so `apply` must be deterministic: put the time and random numbers
 * into the command. No two of these calls overlap, even if they are asynchronous.
 *
 * Commands, results and snapshots consist of primitives, Dates, Uint8Arrays, Buffers, arrays, plain objects, Maps and Sets.
 * They are copied, so two references to one object become two objects.
 *
 * @example
 * ```ts
 * let total = 0;
 * const machine = {
 *   apply: (amount: number) => (total += amount),
 *   snapshot: () => total,
 *   restore: (saved: number) => void (total = saved),
 * };
 * ```
 */
export interface ServiceMachine<Command = unknown, Result = unknown> {
  /**
   * Applies one committed command, and returns the result for `submit`.
   *
   * To refuse a command, throw a `refusal` before you change anything. Any other exception stops the node, because skipping
   * a command that other nodes have applied would make their states differ.
   */
  apply(command: Command): Result | PromiseLike<Result>;
  /**
   * Returns the whole state, in one of three forms:
   *
   * - A value. `restore` gets a copy of it.
   * - A generator or an async iterable of values, for a large state. `restore` gets them as an async iterable.
   * - A function that returns one of those. It must read a frozen view of the state, such as a copy or a read transaction,
   *   because commands are applied meanwhile.
   *
   * With the first two forms, commands wait until the state has been read.
   */
  snapshot(): unknown;
  /** Replaces the whole state with a snapshot, which this node or another one has made. */
  restore(snapshot: unknown): unknown;
  /**
   * Stores `checkpoint` together with all changes of `apply` and `restore` since the last call,
   * atomically and durably. Implement it only for a state on disk. It is called after each batch of
   * commands, and after `restore`. Changes made after the last call must not survive a crash.
   *
   * @param checkpoint Opaque bytes that record which commands the state includes.
   */
  saveCheckpoint?(checkpoint: Uint8Array): unknown;
  /**
   * Returns the last saved checkpoint, or nothing if the state is new. Implement it only for a
   * state on disk.
   */
  loadCheckpoint?(): Uint8Array | null | undefined | PromiseLike<Uint8Array | null | undefined>;
}
