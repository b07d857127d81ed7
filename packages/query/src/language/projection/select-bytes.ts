/**
 * Applies inclusions, exclusions and `$slice` to a stored document in one pass. It copies ranges of bytes and corrects the
 * counts in their headers, and decodes nothing. `applyProjection` is the reference for its results.
 */
import {
  ByteSlabs,
  ByteWriter,
  SHAPE_OF,
  Shape,
  type Turns,
  ValueSkipper,
  WIDTH_OF,
  decodeUtf8,
  encodeDocument,
  encodeDocumentInto,
  encodeUtf8,
  isShortDocument,
  readLength,
  rewriteCount,
  tokenEnd,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { queryError } from "../query-error.ts";
import { type StoredDocument } from "../sort/sorted-runs.ts";
import { isNameAt } from "../stored/encoded-values.ts";
import { type SliceRule, sliceStart } from "./computed-fields.ts";
import { type Projection, type ProjectionTree } from "./parse-projection.ts";
import { selectedId } from "./select-members.ts";

/** Whether `selectBytes` can apply a projection: it computes nothing but `$slice`. */
export function isSelection({ computed }: Projection): boolean {
  return computed === undefined || computed.slices !== undefined;
}

/** The encoded result of a projection for which `isSelection` holds. Returns a promise only for a long document. */
export function selectBytes(
  projection: Projection,
  document: StoredDocument,
  turns: Turns,
): Soon<Uint8Array> {
  if (!isShortDocument(document.data.length, turns))
    return selectInTurns(projection, document, turns);
  const writer = selectAtOnce(projection, document);
  return results.copy(writer.buffer, 0, writer.position);
}

/** As `selectBytes`, without a pause. The returned writer holds the result until the next call. */
export function selectAtOnce(projection: Projection, document: StoredDocument): ByteWriter {
  const { writer } = shared.begin(projection, document);
  while (!shared.run());
  return writer;
}

async function selectInTurns(
  projection: Projection,
  document: StoredDocument,
  turns: Turns,
): Promise<Uint8Array> {
  const selector = new Selector().begin(projection, document);
  while (!selector.run()) await turns.wait();
  await turns.wait();
  return selector.writer.view();
}

/** The work between two looks at the clock, in values that are passed over. It takes some 0.1 ms. */
const SLICE_WORK = 8192;
/** The work of looking at one member or element. */
const STEP_WORK = 4;
/** So many names are compared faster than one is decoded. */
const FEW_NAMES = 8;

const EMPTY = encodeDocument({});
const BEFORE_ID = encodeDocument({ _id: null }).subarray(0, -1);
const NO_BYTES = new Uint8Array(0);

/** What becomes of a member. A `Branch` names members beneath it. */
type Action = "keep" | "drop" | Branch | SliceRule;

/** One object of a projection's tree, with its names encoded. */
class Branch {
  /** What becomes of the members that it does not name. */
  readonly others: "keep" | "drop";
  /** Whether a value that has no members stays. */
  readonly keepsScalars: boolean;
  readonly actions = new Map<string, Action>();
  #few: readonly { readonly name: Uint8Array; readonly action: Action }[] | undefined;

  constructor(tree: ProjectionTree, isInclusion: boolean) {
    this.others = isInclusion ? "drop" : "keep";
    this.keepsScalars = !isInclusion || tree.hasComputed === true;
    const named = isInclusion ? "keep" : "drop";
    for (const [name, below] of tree)
      this.actions.set(name, below === "all" ? named : new Branch(below, isInclusion));
  }

  /** The action for the name in [from, to), if it has one. The actions must not change after the first call. */
  actionAt(bytes: Uint8Array, from: number, to: number): Action | undefined {
    if (this.actions.size > FEW_NAMES) return this.actions.get(decodeUtf8(bytes, from, to));
    const few = (this.#few ??= Array.from(this.actions, ([name, action]) => ({
      name: encodeUtf8(name),
      action,
    })));
    for (let at = 0; at < few.length; at++) {
      const { name, action } = few[at]!;
      if (isNameAt(bytes, from, to, name)) return action;
    }
    return undefined;
  }
}

/** A projection is applied to many documents. */
const ROOTS = new WeakMap<Projection, Branch>();

function rootOf(projection: Projection): Branch {
  const known = ROOTS.get(projection);
  if (known !== undefined) return known;
  const { type, members, includesId } = projection.computed?.selection ?? projection;
  const root = new Branch(members, type === "include");
  const ofId = includesId ? "keep" : "drop";
  if (!members.has("_id") && ofId !== root.others) root.actions.set("_id", ofId);
  for (const slice of projection.computed?.slices ?? []) {
    let branch = root;
    for (const name of slice.names.slice(0, -1)) branch = branch.actions.get(name) as Branch;
    branch.actions.set(slice.names.at(-1)!, slice);
  }
  ROOTS.set(projection, root);
  return root;
}

/** An object or array that is being read. */
class Frame {
  /** Undefined for an array that is sliced. */
  branch: Branch | undefined;
  isArray = false;
  /** False beneath an array that lies directly in an array, which the path of a `$slice` does not enter. */
  slices = true;
  /** Where its header lies in the result, and the count that the header has. */
  header = 0;
  count = 0;
  /** Members or elements that remain in the result, as far as is known. */
  kept = 0;
  /** Members or elements that are still to be read. */
  left = 0;
  /** Of an object, the names of its branch that may still come. Of a sliced array, the elements that are still to be kept. */
  wanted = 0;
}

/** The pass over one document. Its stack is explicit, so that it can pause anywhere. */
class Selector {
  readonly writer = new ByteWriter();
  readonly #frames: Frame[] = [];
  #depth = 0;
  #bytes: Uint8Array = NO_BYTES;
  #at = 0;
  /** The bytes from here to `#at` belong to the result, and are not copied yet. Neighboring values thus take one copy. */
  #keptFrom = 0;
  /** Has the values to pass over before the next step. `#isDropping` says whether they are left out. */
  readonly #skipper = new ValueSkipper();
  #isDropping = false;
  #work = 0;

  begin(projection: Projection, document: StoredDocument): this {
    const { writer } = this;
    const id = selectedId(projection.computed?.selection ?? projection, document);
    writer.reset();
    writer.bytes(id === undefined ? EMPTY : BEFORE_ID);
    if (id !== undefined) encodeDocumentInto(id, writer);
    this.#bytes = document.data;
    this.#at = 0;
    this.#depth = 0;
    this.#skipper.left = 0;
    const root = this.#open(rootOf(projection), true);
    this.#keptFrom = this.#at;
    root.header = 0;
    root.count = Number(id !== undefined);
    root.kept += root.count;
    if (document.id !== undefined && root.branch!.actions.has("_id")) root.wanted--;
    return this;
  }

  /** Does one slice of the work. Returns whether the result is complete. @throws {KvsError} `QUERY_DAMAGED_ROW`. */
  run(): boolean {
    for (this.#work = SLICE_WORK; this.#work > 0; this.#work -= STEP_WORK) {
      if (this.#skipper.left > 0 && !this.#pass()) return false;
      const frame = this.#frames[this.#depth - 1]!;
      if (frame.left === 0) {
        this.#close(frame);
        if (this.#depth === 0) return true;
      } else if (frame.branch === undefined) this.#nextOfSlice(frame);
      else if (frame.isArray) this.#nextElement(frame, frame.branch);
      else if (frame.wanted > 0) this.#nextMember(frame, frame.branch);
      else this.#otherMembers(frame, frame.branch);
    }
    return false;
  }

  #nextMember(frame: Frame, branch: Branch): void {
    const bytes = this.#bytes;
    const from = this.#at;
    const at = tokenEnd(bytes, from);
    if (!(at < bytes.length)) throw damaged();
    const named = branch.actionAt(bytes, from + 1 + WIDTH_OF[bytes[from]!]!, at);
    if (named !== undefined) frame.wanted--;
    const action = named ?? branch.others;
    const shape = SHAPE_OF[bytes[at]!];
    frame.left--;
    this.#at = at;
    if (typeof action === "string") {
      if (action === "keep") this.#keep(1);
      else this.#drop(frame, from, 1, 1);
    } else if (!(action instanceof Branch)) {
      if (shape === Shape.ARRAY && frame.slices) this.#openSlice(action);
      else this.#keep(1);
    } else if (shape === Shape.MAP || shape === Shape.ARRAY) this.#open(action, frame.slices);
    else if (action.keepsScalars) this.#keep(1);
    else this.#drop(frame, from, 1, 1);
  }

  /** Handles the members behind the last one that the branch names. Those of the document itself need not be read. */
  #otherMembers(frame: Frame, { others }: Branch): void {
    const { left } = frame;
    const values = this.#depth === 1 ? 0 : 2 * left;
    frame.left = 0;
    if (others === "drop") this.#drop(frame, this.#at, left, values);
    else if (this.#depth === 1) this.#at = this.#bytes.length;
    else this.#keep(values);
  }

  #nextElement(frame: Frame, branch: Branch): void {
    const shape = SHAPE_OF[this.#bytes[this.#at]!];
    frame.left--;
    if (shape === Shape.MAP) this.#open(branch, frame.slices);
    else if (shape === Shape.ARRAY) this.#open(branch, false);
    else if (branch.keepsScalars) this.#keep(1);
    else this.#drop(frame, this.#at, 1, 1);
  }

  #openSlice(rule: SliceRule): void {
    const frame = this.#open(undefined, false);
    const skipped = Math.min(frame.count, sliceStart(rule, frame.count));
    frame.left -= skipped;
    frame.wanted = Math.min(frame.left, rule.count);
    if (skipped > 0) this.#drop(frame, this.#at, skipped, skipped);
  }

  #nextOfSlice(frame: Frame): void {
    const { left, wanted } = frame;
    if (wanted > 0) this.#keep(wanted);
    else this.#drop(frame, this.#at, left, left);
    frame.left = wanted > 0 ? left - wanted : 0;
    frame.wanted = 0;
  }

  /** Enters the object or array at the current offset. */
  #open(branch: Branch | undefined, slices: boolean): Frame {
    const bytes = this.#bytes;
    const at = this.#at;
    const frame = (this.#frames[this.#depth++] ??= new Frame());
    frame.branch = branch;
    frame.isArray = SHAPE_OF[bytes[at]!] === Shape.ARRAY;
    frame.slices = slices;
    frame.header = this.writer.position + at - this.#keptFrom;
    frame.count = frame.kept = frame.left = readLength(bytes, at);
    frame.wanted = branch?.actions.size ?? 0;
    this.#at = at + 1 + WIDTH_OF[bytes[at]!]!;
    return frame;
  }

  #close({ header, count, kept }: Frame): void {
    const isLast = --this.#depth === 0;
    if (kept === count && !isLast) return;
    this.#flush(this.#at);
    rewriteCount(this.writer, header, kept);
    this.#work -= (this.writer.position - header) >> 6; // a header of another length moves these bytes
    if (isLast) this.#bytes = NO_BYTES;
  }

  #keep(values: number): void {
    this.#skipper.left = values;
    this.#isDropping = false;
  }

  /** Leaves out so many members or elements, which begin at `from` and end after so many more values. */
  #drop(frame: Frame, from: number, count: number, values: number): void {
    this.#flush(from);
    frame.kept -= count;
    this.#skipper.left = values;
    this.#isDropping = true;
  }

  #flush(to: number): void {
    if (to > this.#keptFrom) this.writer.bytesOf(this.#bytes, this.#keptFrom, to);
    this.#keptFrom = to;
  }

  /** Passes over values. Returns false if the work of this slice is used up first. */
  #pass(): boolean {
    const bytes = this.#bytes;
    const skipper = this.#skipper;
    skipper.at = this.#at;
    this.#work = skipper.run(bytes, bytes.length, this.#work);
    const { at, left } = skipper;
    if (!(at <= bytes.length) || (left !== 0 && this.#work > 0)) throw damaged();
    this.#at = at;
    if (this.#isDropping) this.#keptFrom = at;
    return left === 0;
  }
}

/** Each short result is copied out of this selector within its call. One of its own would cost as much as the projection. */
const shared = new Selector();
const results = new ByteSlabs();

function damaged(): Error {
  const message =
    "a stored document is corrupt: it ends in the middle of a value; restore it from a backup";
  return queryError("QUERY_DAMAGED_ROW", message);
}
