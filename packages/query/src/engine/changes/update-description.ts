/** MongoDB's `updateDescription`, from the documents before and after an update, and the note that the log has of it. */
import {
  DOCUMENT_MAX_BYTES,
  MemberWalk,
  type Turns,
  encodeDocument,
  isEncodedArray,
  joinMembers,
} from "@kvs/codec/internal";
import {
  Edit,
  type Edited,
  type EditedMembers,
  PIPELINE_NOTE,
} from "../../language/update/update-trace.ts";
import { EDITS_MAX, compareDocuments } from "./compare-documents.ts";

/**
 * @returns `undefined` if the event is to be a replacement: as in MongoDB for a pipeline that changes most of the
 *   document, and where the paths alone would exceed an event. Each path repeats the names of all that it lies in.
 */
export async function describeUpdate(
  before: Uint8Array,
  after: Uint8Array,
  note: string | undefined,
  { turns, isExpanded }: { readonly turns: Turns; readonly isExpanded: boolean },
): Promise<Uint8Array | undefined> {
  const edits =
    note === undefined || note === PIPELINE_NOTE
      ? await compareDocuments(before, after, { turns, mayReplace: note !== undefined })
      : (JSON.parse(note) as EditedMembers);
  if (edits === undefined) return undefined;
  const description = new Description(turns, isExpanded);
  await description.add(undefined, after, edits);
  return description.encode();
}

/** The path of a member or element. */
interface Path {
  readonly text: string;
  readonly parent: Path | undefined;
  /** A name, or a position in an array. */
  readonly last: string | number;
  /** Whether a name in it has a dot or looks like a position, so that its text could mean another path. */
  readonly isAmbiguous: boolean;
}

function pathOf(parent: Path | undefined, last: string | number): Path {
  const text = parent === undefined ? String(last) : `${parent.text}.${last}`;
  const misleads =
    typeof last === "string" &&
    (last.includes(".") || (parent !== undefined && /^\d+$/u.test(last)));
  return { text, parent, last, isAmbiguous: misleads || parent?.isAmbiguous === true };
}

function stepsOf({ parent, last }: Path): (string | number)[] {
  return [...(parent === undefined ? [] : stepsOf(parent)), last];
}

class Description {
  readonly #turns: Turns;
  /** For `disambiguatedPaths`. Absent unless the stream has `showExpandedEvents`. */
  readonly #ambiguous: Path[] | undefined;
  readonly #updated: (readonly [path: string, value: Uint8Array])[] = [];
  readonly #removed: string[] = [];
  readonly #truncated: { readonly field: string; readonly newSize: number }[] = [];

  constructor(turns: Turns, isExpanded: boolean) {
    this.#ambiguous = isExpanded ? [] : undefined;
    this.#turns = turns;
  }

  /** @param parent The path of the object or array; `undefined` for the document. */
  async add(parent: Path | undefined, container: Uint8Array, edits: EditedMembers): Promise<void> {
    const wanted = edits.filter(([, edited]) => edited !== Edit.REMOVED);
    const values = await this.#members(container, new Set(wanted.map(([name]) => name)));
    for (const [name, edited] of edits) {
      await this.#turns.wait();
      await this.#addMember(pathOf(parent, name), values.get(name)!, edited);
    }
  }

  encode(): Uint8Array | undefined {
    const paths = [
      ...this.#updated.map(([path]) => path),
      ...this.#removed,
      ...this.#truncated.map(({ field }) => field),
      ...(this.#ambiguous ?? []).flatMap(({ text }) => [text, text]),
    ];
    if (paths.reduce((sum, { length }) => sum + length, 0) > DOCUMENT_MAX_BYTES) return undefined;
    return joinMembers([
      ["updatedFields", joinMembers(this.#updated)],
      ["removedFields", encodeDocument(this.#removed)],
      ["truncatedArrays", encodeDocument(this.#truncated)],
      [
        "disambiguatedPaths",
        this.#ambiguous &&
          joinMembers(this.#ambiguous.map((path) => [path.text, encodeDocument(stepsOf(path))])),
      ],
    ]);
  }

  /** The text of a path that the description is about to name. */
  #named(path: Path): string {
    if (path.isAmbiguous) this.#ambiguous?.push(path);
    return path.text;
  }

  async #addMember(path: Path, value: Uint8Array, edited: Edited): Promise<void> {
    if (edited === Edit.REMOVED) this.#removed.push(this.#named(path));
    else if (typeof edited === "number") this.#updated.push([this.#named(path), value]);
    else if ("from" in edited) await this.#addElements(path, value, edited.from);
    else if ("truncated" in edited) {
      this.#truncated.push({ field: this.#named(path), newSize: new MemberWalk(value).count });
      await this.add(path, value, edited.truncated);
    } else await this.add(path, value, edited);
  }

  async #addElements(path: Path, array: Uint8Array, from: number): Promise<void> {
    const walk = new MemberWalk(array);
    if (walk.count - from > EDITS_MAX) return void this.#updated.push([this.#named(path), array]);
    for (let at = 0; await this.#advance(walk); at++) {
      if (at >= from)
        this.#updated.push([this.#named(pathOf(path, at)), array.subarray(walk.from, walk.to)]);
    }
  }

  async #members(
    container: Uint8Array,
    names: ReadonlySet<string | number>,
  ): Promise<Map<string | number, Uint8Array>> {
    const values = new Map<string | number, Uint8Array>();
    const walk = new MemberWalk(container);
    for (let at = 0; values.size < names.size && (await this.#advance(walk)); at++) {
      const name = isEncodedArray(container) ? at : walk.name();
      if (names.has(name)) values.set(name, container.subarray(walk.from, walk.to));
    }
    return values;
  }

  async #advance(walk: MemberWalk): Promise<boolean> {
    await this.#turns.wait();
    return walk.findInTurns(this.#turns);
  }
}
