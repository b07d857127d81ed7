import { type Turns, toHex } from "@kvs/codec/internal";
import {
  type AnalyzedDocument,
  type DocumentChange,
  type IndexRows,
  type IndexWrite,
  InvertedIndex,
  type InvertedIndexOptions,
  type Query,
  type Searcher,
} from "../../src/index.ts";

export const NEVER_WAITS: Turns = { wait: () => undefined };

/** An index over a map, whose keys are in hexadecimal. */
export class MapIndex {
  readonly map = new Map<string, Uint8Array>();
  readonly rows: IndexRows = rowsOf(this.map);
  readonly index: InvertedIndex;

  constructor(options: InvertedIndexOptions = {}) {
    this.index = new InvertedIndex(options);
  }

  commit(writes: readonly IndexWrite[]): void {
    for (const write of writes) {
      if (write.type === "put") this.map.set(toHex(write.key), write.value);
      else this.map.delete(toHex(write.key));
    }
  }

  async replace(changes: readonly DocumentChange[]): Promise<void> {
    this.commit(await this.index.replace(this.rows, changes, NEVER_WAITS));
  }

  /** @returns Whether there was something to do. */
  async maintainOnce(): Promise<boolean> {
    const writes = await this.index.maintain(this.rows, NEVER_WAITS);
    this.commit(writes ?? []);
    return writes !== undefined;
  }

  async settle(): Promise<void> {
    while (await this.maintainOnce());
  }

  open(): Promise<Searcher> {
    return this.index.open(this.rows, NEVER_WAITS);
  }

  /** The segments that have rows, with those that are being merged or freed. */
  segmentCount(): number {
    const keys = [...this.map.keys()].filter((key) => key.startsWith("03"));
    return new Set(keys.map((key) => key.slice(0, 14))).size;
  }
}

/** @param isSlow Tells for each read whether it answers with a promise. */
export function rowsOf(
  map: ReadonlyMap<string, Uint8Array>,
  isSlow = (): boolean => false,
): IndexRows {
  return {
    read(key) {
      const value = map.get(toHex(key));
      const row = value && { value };
      return isSlow() ? Promise.resolve(row) : row;
    },
  };
}

export function idOf(number: number): Uint8Array {
  return Uint8Array.of(number >> 16, number >> 8, number);
}

export function numberOf(id: Uint8Array): number {
  return (id[0]! << 16) | (id[1]! << 8) | id[2]!;
}

/** A document whose field `body` has these words. */
export function text(words: string): AnalyzedDocument {
  const terms = words.split(" ");
  return { fields: [{ name: "body", terms, positions: terms.map((_, at) => at) }] };
}

/** Texts under the ids from `first` on. */
export function texts(all: readonly string[], first = 0): DocumentChange[] {
  return all.map((words, at) => ({ id: idOf(first + at), document: text(words) }));
}

export function term(word: string): Query {
  return { type: "term", field: "body", term: word };
}

/** Numbers below a limit, which follow from a seed. */
export function randomOf(seed: number): (limit: number) => number {
  let state = Math.imul(seed + 1, 0x9e37_79b1);
  return (limit) => {
    state = (state + 0x6d2b_79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * limit);
  };
}
