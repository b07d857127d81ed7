import { EqualityPlans } from "./equality-plans.ts";

/** The index that won for a shape of query, and what was known of it then. */
export interface CachedChoice {
  readonly index: string;
  /** Rows within its bounds. */
  readonly rows: number;
  usesLeft: number;
}

/** What the flags of an index say. */
export interface IndexFlags {
  /** By field. */
  readonly hasArrays: readonly boolean[];
  readonly hasCutKeys: boolean;
}

export const NO_FLAGS: IndexFlags = { hasArrays: [], hasCutKeys: false };

/** Shapes of one collection, of up to 500 characters each. */
const SHAPES_MAX = 128;
/** After so many uses the other indexes are looked at again: the data may have changed in their favour. */
const USES_MAX = 1000;

/** The choices of one collection. It belongs to one version of the catalog, and so ends when an index comes or goes. */
export class ChoiceCache {
  /** By the space of an index: its flags, as last read outside of a transaction. */
  readonly flags: Map<number, { readonly timestamp: number; readonly flags: IndexFlags }> =
    new Map();
  readonly equalities: EqualityPlans = new EqualityPlans();
  readonly #choices = new Map<string, CachedChoice>();

  /** Counts as a use. */
  get(shape: string): CachedChoice | undefined {
    const choice = this.#choices.get(shape);
    return choice !== undefined && choice.usesLeft-- > 0 ? choice : undefined;
  }

  /** The shape that was decided longest ago makes room. */
  set(shape: string, index: string, rows: number): void {
    this.#choices.delete(shape);
    if (this.#choices.size === SHAPES_MAX) this.#choices.delete(this.#choices.keys().next().value!);
    this.#choices.set(shape, { index, rows, usesLeft: USES_MAX });
  }

  delete(shape: string): void {
    this.#choices.delete(shape);
  }
}
