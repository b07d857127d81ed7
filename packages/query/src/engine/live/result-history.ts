import { compareBytes } from "@kvs/codec";
import { type LiveDocument, type LiveEdit, type LiveStep } from "@kvs/protocol";
import { type Timestamp } from "@kvs/txn";

/** About what a step and an edit take beside their documents. */
const STEP_BYTES = 100;
const EDIT_BYTES = 50;

/** The result that readers see, and the latest steps that have led to it. */
export class ResultHistory {
  #documents: readonly LiveDocument[];
  /** The result as edits of an empty list, once a reader has needed that. */
  #whole: readonly LiveEdit[] | undefined;
  readonly #steps: LiveStep[] = [];
  readonly #bytesMax: number;
  /** The steps lead on from every version since this one. */
  #fromTs: Timestamp;
  #bytes = 0;

  /** @param bytesMax Of the steps that it keeps. */
  constructor(documents: readonly LiveDocument[], version: Timestamp, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#documents = documents;
    this.#fromTs = version;
  }

  /** Of the steps. */
  get bytes(): number {
    return this.#bytes;
  }

  get documents(): readonly LiveDocument[] {
    return this.#documents;
  }

  get whole(): readonly LiveEdit[] {
    return (this.#whole ??= wholeOf(this.#documents));
  }

  /** @returns `undefined` if the history does not reach back so far. */
  stepsAfter(version: Timestamp): readonly LiveStep[] | undefined {
    if (version < this.#fromTs) return undefined;
    return this.#steps.slice(this.#steps.findLastIndex((step) => step.version <= version) + 1);
  }

  /**
   * Takes the result at a later version.
   *
   * @param precedes Whether a document of the old result stands before one of the new, or in its place. A wrong answer costs
   *   only more edits. Without it, the documents are looked up by their keys.
   * @returns Whether readers see a difference.
   */
  advance<D extends LiveDocument>(
    documents: readonly D[],
    version: Timestamp,
    precedes?: (old: D, next: D) => boolean,
  ): boolean {
    const before = this.#documents as readonly D[];
    const isSame =
      before.length === documents.length && before.every((old, at) => isEqual(old, documents[at]!));
    this.#documents = documents;
    this.#whole = undefined;
    if (isSame) return false;
    const step = { version, edits: editsBetween(before, documents, precedes ?? byKeys(documents)) };
    this.#steps.push(step);
    this.#bytes += bytesOf(step);
    while (this.#bytes > this.#bytesMax && this.#steps.length > 1) this.#forgetOldest();
    return true;
  }

  /** Forgets the steps up to a version. */
  forgetUntil(version: Timestamp): void {
    while (this.#steps.length > 0 && this.#steps[0]!.version <= version) this.#forgetOldest();
  }

  #forgetOldest(): void {
    const step = this.#steps.shift()!;
    this.#fromTs = step.version;
    this.#bytes -= bytesOf(step);
  }
}

/** A result as edits of an empty list. */
export function wholeOf(documents: readonly LiveDocument[]): LiveEdit[] {
  return documents.map((document, index) => ({ index, document }));
}

/** Walks through both lists side by side, as a merge does. */
function editsBetween<D extends LiveDocument>(
  before: readonly D[],
  after: readonly D[],
  precedes: (old: D, next: D) => boolean,
): LiveEdit[] {
  const edits: LiveEdit[] = [];
  for (let from = 0, index = 0; from < before.length || index < after.length;) {
    const old = before[from];
    const next = after[index];
    if (old !== undefined && next !== undefined && isEqual(old, next)) {
      from++;
      index++;
    } else if (old !== undefined && (next === undefined || precedes(old, next))) {
      edits.push({ index });
      from++;
    } else edits.push({ index: index++, document: next });
  }
  return edits;
}

/** An old document stays only if the new result has it unchanged, further on. */
function byKeys(
  after: readonly LiveDocument[],
): (old: LiveDocument, next: LiveDocument) => boolean {
  const indexes = new Map(after.map(({ key }, index) => [key, index]));
  return (old, next) => {
    const index = indexes.get(old.key) ?? -1;
    return index <= indexes.get(next.key)! || !isEqual(old, after[index]!);
  };
}

function isEqual(left: LiveDocument, right: LiveDocument): boolean {
  return left === right || (left.key === right.key && compareBytes(left.data, right.data) === 0);
}

export function bytesOf({ edits }: LiveStep): number {
  let bytes = STEP_BYTES;
  for (const { document } of edits) bytes += EDIT_BYTES + (document?.data.length ?? 0);
  return bytes;
}
