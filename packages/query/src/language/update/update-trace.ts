/**
 * Records which paths an update changes in one document, for the `updateDescription` of a change stream. The documents
 * before and after cannot tell that: `$set` of `address` and `$set` of `address.city` may have the same result.
 *
 * The rules are those that MongoDB 8.3 was seen to follow:
 *
 * 1. A path counts if its operator has changed something. A new path counts from its first new name on.
 * 2. `$addToSet`, and a plain `$push` to an array with elements, count as the new elements.
 * 3. If `$[]` or `$[name]` selects one element, the paths within it count. If it selects several, the one that has
 *    changed counts as a whole; if several have changed, the array does.
 * 4. The members of an object come in four groups, each sorted by name: removed, changed, new, and changed inside.
 */
import type { CompiledUpdate } from "./compile-update.ts";
import { type Place } from "./operation.ts";
import { compareNames } from "./update-tree.ts";

export const Edit = { REMOVED: 0, CHANGED: 1, ADDED: 2 } as const;
/** What has happened to a value. */
export type Edited =
  | (typeof Edit)[keyof typeof Edit]
  | EditedMembers
  // The elements from this position on are new.
  | { readonly from: number }
  // The array has lost its end, which only a comparison finds.
  | { readonly truncated: EditedMembers };
/** In the order of rule 4. A number is a position in an array. */
export type EditedMembers = readonly (readonly [name: string | number, edited: Edited])[];

/** The notes of writes that have no paths. Any other note is an `EditedMembers` as JSON. */
export const REPLACEMENT_NOTE = '"replacement"';
export const PIPELINE_NOTE = '"pipeline"';

/** A note has to fit into one row of the log. Without one, a stream compares the documents. */
const NOTE_CHARACTERS_MAX: number = 1 << 20;

export class UpdateTrace {
  /** Set by a pipeline, whose changes are found by comparing the documents. */
  isPipeline = false;
  readonly #edits: { readonly place: Place; readonly edited: Edited }[] = [];

  /** How many edits it has. */
  get length(): number {
    return this.#edits.length;
  }

  /** @param since The edits from this `length` on lie within the place, and are dropped. */
  add(place: Place, edited: Edited, since: number = this.length): void {
    this.#edits.length = since;
    this.#edits.push({ place, edited });
  }

  /** As the change log stores it; `undefined` for a replacement, and if it would be too long. */
  get note(): string | undefined {
    if (this.isPipeline) return PIPELINE_NOTE;
    if (this.length === 0) return undefined;
    const root: Branch = new Map();
    for (const { place, edited } of this.#edits)
      branchAt(root, place.parent).set(place.name, edited);
    const note = JSON.stringify(inOrder(root));
    return note.length > NOTE_CHARACTERS_MAX ? undefined : note;
  }
}

/** Applies rule 3 to the elements that are selected in one array. */
export class ElementsTrace {
  readonly #trace: UpdateTrace;
  readonly #array: Place;
  /** The length of the trace before the array, and before the current element. */
  readonly #start: number;
  #length: number;
  #selectedCount = 0;
  #changedCount = 0;
  #changed = 0;

  private constructor(trace: UpdateTrace, array: Place) {
    this.#trace = trace;
    this.#array = array;
    this.#start = trace.length;
    this.#length = trace.length;
  }

  /** `undefined` if the update is not traced. */
  static within(trace: UpdateTrace | undefined, array: Place): ElementsTrace | undefined {
    return trace && new ElementsTrace(trace, array);
  }

  /** Call it after each selected element. */
  noteWritten(position: number): void {
    const [trace, array] = [this.#trace, this.#array];
    if (trace.length > this.#length) {
      this.#changedCount++;
      this.#changed = position;
    }
    if (++this.#selectedCount > 1 && this.#changedCount > 0) {
      const whole = this.#changedCount > 1 ? array : { parent: array, name: this.#changed };
      trace.add(whole, Edit.CHANGED, this.#start);
    }
    this.#length = trace.length;
  }
}

type Branch = Map<string | number, Edited | Branch>;

function branchAt(root: Branch, place: Place | undefined): Branch {
  if (place === undefined) return root;
  const parent = branchAt(root, place.parent);
  if (!parent.has(place.name)) parent.set(place.name, new Map());
  return parent.get(place.name) as Branch;
}

/** The group of rule 4 that a member belongs to. */
export function rankOf(edited: Edited | Branch): number {
  return typeof edited === "number" ? edited : Edit.ADDED + 1;
}

function inOrder(branch: Branch): EditedMembers {
  return [...branch]
    .toSorted(([left, one], [right, other]) =>
      typeof left === "number"
        ? left - Number(right)
        : rankOf(one) - rankOf(other) || compareNames(left, String(right)),
    )
    .map(([name, edited]) => [name, edited instanceof Map ? inOrder(edited) : edited]);
}

/** The same update for one document. Afterwards its `note` says what it has changed. */
export function traced(update: CompiledUpdate): CompiledUpdate {
  let trace: UpdateTrace | undefined;
  return {
    upsert: (context) => update.upsert(context),
    apply: (document, context) =>
      update.apply(document, { ...context, trace: (trace = new UpdateTrace()) }),
    get note() {
      return trace?.note;
    },
  };
}
