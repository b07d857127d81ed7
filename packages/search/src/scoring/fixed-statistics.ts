/**
 * What the scores of a search depend on beside the scored document, so that a later search can score in the same way.
 *
 * Every write changes how rare the terms are and how long the fields are on average, and so every score. A search that went on
 * behind the score of its last hit would then lose or repeat hits. A write can also change the terms that a fuzzy clause stands for.
 *
 *   bytes   entries, each:  kind (1), key (6), number (a 32-bit float, little-endian); for kind 1 also a term after its length (varint)
 *   kind 0  the average length of a field, or the rarity of a term or of a fuzzy clause
 *   kind 1  the last term that a fuzzy clause has scored; the number is its similarity
 *
 * A key is the start of the digest of what the entry is about. Users keep these bytes in tokens, so their form never changes.
 *
 * 1. With the bytes of an earlier search, a document that has not changed matches and scores as it did there.
 * 2. What they lack is taken from the index. Only documents that were written since then can depend on it.
 */
import { ByteWriter, digestOf } from "@kvs/codec/internal";
import { VarintReader } from "../postings/segment.ts";
import { byteString, bytesOf, encodeText } from "../postings/term-key.ts";
import type { SimilarTerm } from "./dictionary.ts";
import type { FuzzyQuery } from "./query.ts";

const Kind = { NUMBER: 0, LAST_TERM: 1 } as const;
const KEY_BYTES = 6;
/** No index has a rarer term. A greater rarity, which only changed bytes can have, could make a score infinite. */
const RARITY_MAX = 64;

type Entry =
  | { readonly kind: typeof Kind.NUMBER; readonly number: number }
  /** The number is the similarity, and the term a byte string. */
  | { readonly kind: typeof Kind.LAST_TERM; readonly number: number; readonly term: string };

/** One search fills it while it looks up its terms. Its size is bounded by the clauses of that search. */
export class FixedStatistics {
  readonly #earlier = new Map<string, Entry>();
  readonly #used = new Map<string, Entry>();

  /** @returns `undefined` if the bytes do not have the form of `encode`. */
  static decode(bytes: Uint8Array): FixedStatistics | undefined {
    const statistics = new FixedStatistics();
    const reader = new VarintReader(bytes);
    while (reader.at < bytes.length) {
      const kind = reader.byte();
      const key = byteString(bytes, reader.at, (reader.at += KEY_BYTES));
      const entry = readEntry(kind, reader);
      if (entry === undefined) return undefined;
      statistics.#earlier.set(key, entry);
    }
    return reader.at === bytes.length ? statistics : undefined;
  }

  /** What the search has used. @param hasScores False leaves out what does not decide whether a document matches. */
  encode(hasScores: boolean): Uint8Array {
    const writer = new ByteWriter();
    const float = new DataView(new ArrayBuffer(4));
    for (const [key, entry] of this.#used) {
      if (entry.kind === Kind.NUMBER && !hasScores) continue;
      writer.u8(entry.kind);
      writer.bytes(bytesOf(key));
      float.setFloat32(0, entry.number, true);
      writer.bytes(new Uint8Array(float.buffer));
      if (entry.kind === Kind.LAST_TERM) writer.varBytes(bytesOf(entry.term));
    }
    return writer.take();
  }

  /** The average length by which a field is scored. */
  averageOf(field: string, current: number): number {
    return Math.max(1, this.#number(["average", field], current));
  }

  /** The inverse document frequency by which a term or a fuzzy clause is scored. */
  rarityOf(field: string, term: string | FuzzyQuery, current: number): number {
    const names = typeof term === "string" ? [field, term] : namesOf(term);
    return Math.min(Math.max(0, this.#number(["rarity", ...names], current)), RARITY_MAX);
  }

  /**
   * The terms that a fuzzy clause stands for. A later search scores all up to the last that the first search scored, however many
   * those are by then: new terms must not displace an old one.
   *
   * @param find As `Dictionary.similar`.
   */
  async termsOf(
    query: FuzzyQuery,
    find: (query: FuzzyQuery) => Promise<SimilarTerm[]>,
  ): Promise<SimilarTerm[]> {
    const key = termsKeyOf(query);
    const known = this.#earlier.get(key);
    if (known?.kind !== Kind.LAST_TERM) {
      const terms = await find(query);
      const last = terms.findLast(({ isScored }) => isScored);
      if (last !== undefined)
        this.#used.set(key, {
          kind: Kind.LAST_TERM,
          number: last.similarity,
          term: encodeText(last.term),
        });
      return terms;
    }
    const all = await find({ ...query, maxExpansions: Infinity });
    // An entry without terms would reveal a field that only hidden documents have.
    if (all.length > 0) this.#used.set(key, known);
    const isScored = ({ similarity, term }: SimilarTerm): boolean =>
      similarity === known.number ? encodeText(term) <= known.term : similarity > known.number;
    if (query.matchesAll !== true) return all.filter(isScored);
    return all.map((each) => (isScored(each) ? each : { ...each, isScored: false, count: 0 }));
  }

  /** After `termsOf`: the similarity of the last scored term, even if no document has that term any more. */
  leastSimilarityOf(query: FuzzyQuery): number {
    return Math.min(this.#used.get(termsKeyOf(query))?.number ?? 0, 1);
  }

  /** @param current A 32-bit float. */
  #number(names: readonly unknown[], current: number): number {
    const key = keyOf(names);
    const known = this.#earlier.get(key);
    const number = known?.kind === Kind.NUMBER ? known.number : current;
    this.#used.set(key, { kind: Kind.NUMBER, number });
    return number;
  }
}

function readEntry(kind: number, reader: VarintReader): Entry | undefined {
  const { bytes, at } = reader;
  if ((reader.at += 4) > bytes.length) return undefined;
  const number = new DataView(bytes.buffer, bytes.byteOffset).getFloat32(at, true);
  if (!Number.isFinite(number)) return undefined;
  if (kind === Kind.NUMBER) return { kind, number };
  if (kind !== Kind.LAST_TERM) return undefined;
  const term = reader.varBytes();
  return { kind, number, term: byteString(term, 0, term.length) };
}

function namesOf(query: FuzzyQuery): readonly unknown[] {
  const { field, term, maxEdits, prefixLength, maxExpansions, transpositions } = query;
  return [field, term, maxEdits, prefixLength, maxExpansions, transpositions];
}

function termsKeyOf(query: FuzzyQuery): string {
  return keyOf(["terms", ...namesOf(query)]);
}

function keyOf(names: readonly unknown[]): string {
  return byteString(digestOf(bytesOf(encodeText(JSON.stringify(names)))), 0, KEY_BYTES);
}
