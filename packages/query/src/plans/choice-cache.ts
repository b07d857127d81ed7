import { type CacheEntry, FairCache } from "@kvs/env";
import type { Shared } from "../indexes/packed/packing.ts";
import { EqualityPlans } from "./equality-plans.ts";
import type { PlannedIndex } from "./index-plan.ts";

type IndexId = PlannedIndex["id"];

/** The index that won for a shape of query, and what was known of it then. */
export interface CachedChoice {
  readonly index: IndexId;
  /** Rows within its bounds. */
  readonly rows: number;
  usesLeft: number;
}

/** What the flags of an index say. */
export interface IndexFlags {
  /** By field; one without arrays may be absent. */
  readonly hasArrays: readonly boolean[];
  readonly hasCutKeys: boolean;
}

export const NO_FLAGS: IndexFlags = { hasArrays: [], hasCutKeys: false };

/** Shapes of one collection, of up to 500 characters each. */
const SHAPES_MAX = 128;
/** What a choice takes beside the characters of its shape. */
const CHOICE_BYTES = 400;
/** Indexes, or parts of indexes, whose flags are kept. */
const FLAGS_MAX = 256;
/** After so many uses the other indexes are looked at again: the data may have changed in their favour. */
const USES_MAX = 1000;

/**
 * The choices of one collection. It belongs to one version of the catalog, and so ends when an index comes or goes. The choices of
 * all collections are bounded together.
 */
export class ChoiceCache {
  readonly equalities: EqualityPlans = new EqualityPlans();
  readonly #choices = new Map<string, CachedChoice & CacheEntry>();
  #room: FairCache | undefined;
  /** The flags of indexes, as last read outside of a transaction. */
  readonly #flags = new Map<IndexId, { readonly timestamp: number; readonly flags: IndexFlags }>();

  /** The flags of an index, if they were read at this moment. */
  flagsAt(index: IndexId, timestamp: number | undefined): IndexFlags | undefined {
    const known = this.#flags.get(index);
    return known?.timestamp === timestamp ? known?.flags : undefined;
  }

  noteFlags(index: IndexId, timestamp: number, flags: IndexFlags): void {
    if (this.#flags.size === FLAGS_MAX) this.#flags.clear();
    this.#flags.set(index, { timestamp, flags });
  }

  /** Counts as a use. */
  get(shape: string): CachedChoice | undefined {
    const choice = this.#choices.get(shape);
    return choice !== undefined && choice.usesLeft-- > 0 ? choice : undefined;
  }

  /** The shape that was decided longest ago makes room. */
  set(shape: string, index: IndexId, rows: number, { caches, owner, group }: Shared): void {
    const choices = this.#choices;
    this.delete(shape);
    if (choices.size === SHAPES_MAX) this.delete(choices.keys().next().value!);
    const bytes = CHOICE_BYTES + 2 * shape.length;
    const choice = {
      index,
      rows,
      usesLeft: USES_MAX,
      bytes,
      owner,
      evictionGroup: group,
      evict: evictor(choices, shape),
    };
    choices.set(shape, choice);
    this.#room ??= caches.of("plans", (limitBytes) => new FairCache(limitBytes));
    this.#room.add(choice);
  }

  delete(shape: string): void {
    const choice = this.#choices.get(shape);
    if (choice !== undefined) this.#room!.remove(choice);
    this.#choices.delete(shape);
  }
}

/** A function of its own, so that an entry keeps nothing else of an old catalog in memory. */
function evictor(choices: Map<string, unknown>, shape: string): () => void {
  return () => void choices.delete(shape);
}
