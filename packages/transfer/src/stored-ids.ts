/**
 * Matches the ids of a file with those of a collection, where they differ only in type. CSV writes
 * the number 7 and the string "7" alike, and an import that took one for the other would store every
 * document a second time.
 */
import {
  type AnyDocument,
  type DocumentValue,
  memberOf,
  toJson,
  toPlain,
  valueRank,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { fieldOf, guessValue } from "./field-values.ts";
import type { SeriesTarget } from "./stored-points.ts";

const ID_TYPES = ["number", "objectId", "date", "boolean", "json"] as const;
const AS_EXPORTED = { name: "_id", type: "text", decimal: ".", wholes: "as-written" } as const;

export interface IdTarget extends Pick<SeriesTarget, "find"> {
  /** The exact document. */
  get(id: DocumentValue): Promise<object | undefined>;
}

/** The id under which a record is stored, or why it cannot be. */
export type IdMatch = { readonly id: DocumentValue } | { readonly problem: string };

export class StoredIds {
  readonly #target: IdTarget;
  /** The ranks of the types of the least and the greatest id. All other ids lie between them. */
  readonly #ranks: readonly [number, number];

  private constructor(target: IdTarget, ranks: readonly [number, number]) {
    this.#target = target;
    this.#ranks = ranks;
  }

  /** `undefined` if the collection is empty, or the account may not read it. */
  static async of(target: IdTarget): Promise<StoredIds | undefined> {
    const ends = await Promise.all(
      [1, -1].map((order) => findIfAllowed(target, { sort: { _id: order }, limit: 1 })),
    );
    const [least, greatest] = ends.flat().map((each) => valueRank(idOf(each)));
    return greatest === undefined ? undefined : new StoredIds(target, [least!, greatest]);
  }

  /** The values besides `id` that are written as `text`, and whose types the collection may have. */
  twinsOf(id: DocumentValue, text: string): DocumentValue[] {
    const [least, greatest] = this.#ranks;
    const own = valueRank(id);
    if (least === own && greatest === own) return [];
    const typed = guessValue(text, ID_TYPES, AS_EXPORTED, { losses: [] });
    const twins = typed !== undefined && fieldOf(typed) === text ? [text, typed] : [text];
    return twins.filter((twin) => {
      const rank = valueRank(twin);
      return rank !== own && rank >= least && rank <= greatest;
    });
  }

  /** @param isChosen Whether the user has chosen the type of `id`, so that no twin may take its place. */
  async match(
    id: DocumentValue,
    twins: readonly DocumentValue[],
    isChosen: boolean,
  ): Promise<IdMatch> {
    const ids = [id, ...twins];
    const found = await Promise.all(ids.map((each) => this.#has(each)));
    const [first, second] = ids.filter((_, at) => found[at]);
    if (first === undefined || (found[0] === true && isChosen)) return { id };
    if (isChosen) {
      const advice = "remove the option --type for the id, or delete that document first";
      return { problem: `the collection has the id ${show(id)} as ${show(first)}; ${advice}` };
    }
    if (second === undefined) return { id: first };
    const advice = "choose the type of the id with --type";
    return { problem: `the collection has both ids ${show(first)} and ${show(second)}; ${advice}` };
  }

  /** No document has an id that the database refuses, such as a list. */
  async #has(id: DocumentValue): Promise<boolean> {
    try {
      return (await this.#target.get(id)) !== undefined;
    } catch (error) {
      if (isKvsError(error, "QUERY_BAD_ID")) return false;
      throw error;
    }
  }
}

/** The documents that a query finds; none for a role that may only write. */
export async function findIfAllowed(
  target: Pick<SeriesTarget, "find">,
  query: Parameters<SeriesTarget["find"]>[0],
): Promise<readonly object[]> {
  try {
    return await target.find(query);
  } catch (error) {
    if (isKvsError(error, "FORBIDDEN")) return [];
    throw error;
  }
}

export function idOf(document: object): DocumentValue | undefined {
  return memberOf(document as AnyDocument, "_id");
}

function show(id: DocumentValue): string {
  return toJson(toPlain(id));
}
