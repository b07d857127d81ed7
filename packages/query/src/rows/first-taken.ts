import { compareBytes } from "@kvs/codec";
import { type RowAccess, keysFrom } from "./row-access.ts";
import { rowRange, spaceAt } from "./rows.ts";

/** Fewer keys are read one by one. */
const GAP_KEYS_MIN = 8;
/** Keys that are read one by one after a gap has held no further key. Finding a gap takes as long as two reads. */
const PAUSE_KEYS = 32;
/** Keys of a gap between two looks at the clock. */
const GAP_KEYS_MAX = 4096;

/**
 * The place of the first of these keys that has a row, or -1. It is for `evaluate` of a write that has locked them.
 *
 * The plain way reads each key. But the keys of an import mostly ascend, with few rows between them. So it finds the next
 * row behind a key, and the following keys before that row need no read.
 *
 * @param keys Of one space.
 * @returns No promise if all pages are resident and the turn has time left.
 */
export function firstTaken(rows: RowAccess, keys: readonly Uint8Array[]): number | Promise<number> {
  const search = new Search(rows, keys);
  while (!search.isDone) {
    const reading = search.step();
    if (reading !== undefined || (!search.isDone && rows.budget.isSpent()))
      return finish(search, rows, reading);
  }
  return search.taken;
}

async function finish(
  search: Search,
  { budget }: RowAccess,
  first: Promise<void> | undefined,
): Promise<number> {
  await first;
  while (!search.isDone) {
    const hasTime = budget.wait();
    if (hasTime !== undefined) await hasTime;
    const reading = search.step();
    if (reading !== undefined) await reading;
  }
  return search.taken;
}

class Search {
  taken = -1;
  readonly #rows: RowAccess;
  readonly #keys: readonly Uint8Array[];
  /** The keys before this one are absent. */
  #next = 0;
  #pauseEnd = 0;
  #spaceEnd: Uint8Array | undefined;

  constructor(rows: RowAccess, keys: readonly Uint8Array[]) {
    this.#rows = rows;
    this.#keys = keys;
  }

  get isDone(): boolean {
    return this.taken >= 0 || this.#next === this.#keys.length;
  }

  /** Decides one key at least. */
  step(): Promise<void> | undefined {
    const from = this.#next;
    const shortcut = this.#rows.shortcuts["first-taken"];
    if (shortcut.isOn && from >= this.#pauseEnd && this.#keys.length - from >= GAP_KEYS_MIN) {
      this.#next = this.#endOfGap(from);
      if (this.#next - from < 2) this.#pauseEnd = from + PAUSE_KEYS;
      if (this.#next > from) {
        shortcut.noteTaken();
        return undefined;
      }
    }
    const reading = this.#rows.readForWrite(this.#keys[from]!);
    if (reading instanceof Promise) {
      this.#rows.readAhead(keysFrom(this.#keys, from + 1));
      return reading.then((row) => this.#decide(row !== undefined));
    }
    this.#decide(reading !== undefined);
    return undefined;
  }

  #decide(isTaken: boolean): void {
    if (isTaken) this.taken = this.#next;
    else this.#next++;
  }

  /** Where the keys end that are known to lie between the one at `from` and the next row. */
  #endOfGap(from: number): number {
    const keys = this.#keys;
    const gte = keys[from]!;
    const lt = (this.#spaceEnd ??= rowRange(spaceAt(gte, 0), undefined, undefined).lt);
    const found = this.#rows.type === "store" ? this.#rows.firstForWrite({ gte, lt }) : undefined;
    if (found === undefined) return from;
    const bound = found[0]?.key ?? lt;
    const most = Math.min(keys.length, from + GAP_KEYS_MAX);
    let to = from;
    while (to < most && compareBytes(keys[to]!, bound) < 0 && compareBytes(keys[to]!, gte) >= 0)
      to++;
    return to;
  }
}
