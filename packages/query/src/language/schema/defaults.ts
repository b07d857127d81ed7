import {
  type AnyDocument,
  type DocumentValue,
  MemberNames,
  MemberWalk,
  decodeExact,
  documentOf,
  encodeDocument,
  entriesIn,
  entriesOf,
  isDocument,
  memberOf,
  toHex,
} from "@kvs/codec/internal";
import { memberAt } from "../document-path.ts";
import { isArray } from "../filter/value-kind.ts";
import { compileSchema } from "./compile-schema.ts";

/** The constant defaults of a declared collection, or of one value within its documents. */
export class Defaults {
  /** What a missing field gets. */
  readonly #value: DocumentValue | undefined;
  readonly #fields: ReadonlyMap<string, Defaults>;
  readonly #otherFields: Defaults | undefined;
  readonly #items: Defaults | undefined;
  /** Present if only the value's own fields have defaults. */
  readonly #flatNames: MemberNames | undefined;

  private constructor(node: DocumentValue) {
    const inner = (name: string): Defaults | undefined => {
      const member = memberAt(node, name);
      return member === undefined ? undefined : new Defaults(member);
    };
    const fields = entriesIn(memberAt(node, "properties"));
    this.#value = memberAt(node, "default");
    this.#fields = new Map(fields.map(([name, field]) => [name, new Defaults(field)]));
    this.#otherFields = inner("additionalProperties");
    this.#items = inner("items");
    const isFlat = !this.#otherFields && [...this.#fields.values()].every((each) => each.#isLeaf);
    this.#flatNames = isFlat ? new MemberNames(new Set(this.#fields.keys())) : undefined;
  }

  /** @param encoded `FieldDefaults`. @throws {KvsError} as `compileSchema`, whose limits apply. */
  static of(encoded: Uint8Array): Defaults {
    const root = decodeExact(encoded);
    compileSchema(root, "defaults");
    return new Defaults(root);
  }

  get #isLeaf(): boolean {
    return this.#fields.size === 0 && (this.#otherFields ?? this.#items) === undefined;
  }

  /** Whether a short encoded document is known to lack no default, without decoding it. */
  isSurelyComplete(document: Uint8Array): boolean {
    if (this.#flatNames === undefined) return false;
    const walk = new MemberWalk(document, this.#flatNames);
    let count = 0;
    while (count < this.#fields.size && walk.find() === "found") count++;
    return count === this.#fields.size;
  }

  /** Whether an exact value lacks a field that has a default. */
  isLackingIn(value: DocumentValue): boolean {
    if (isArray(value)) return value.some((each) => this.#items?.isLackingIn(each));
    if (!isDocument(value)) return false;
    for (const [name, field] of this.#fields) {
      const member = memberOf(value, name);
      if (member === undefined ? field.#value !== undefined : field.isLackingIn(member))
        return true;
    }
    const others = this.#otherFields;
    return others !== undefined && entriesOf(value).some(([, each]) => others.isLackingIn(each));
  }

  /**
   * Returns the value with its missing fields. A writer that does not know a field must not reset
   * it, so a field that `stored` has keeps its value.
   *
   * @param stored The value that this one replaces.
   * @param mayRemove Whether the write may have removed fields on purpose. Those stay missing.
   */
  fill(value: DocumentValue, stored: DocumentValue | undefined, mayRemove: boolean): DocumentValue {
    if (!this.isLackingIn(value)) return value;
    if (isArray(value)) return this.#items!.#fillEach(value, stored, mayRemove);
    const members = new Map(entriesIn(value));
    const before = new Map(entriesIn(stored));
    for (const [name, member] of members) {
      const field = this.#fields.get(name) ?? this.#otherFields;
      if (field !== undefined) members.set(name, field.fill(member, before.get(name), mayRemove));
    }
    for (const [name, field] of this.#fields) {
      if (members.has(name) || field.#value === undefined) continue;
      if (before.has(name) && mayRemove) continue;
      const filled = before.has(name) ? before.get(name)! : field.#value;
      members.set(name, field.fill(filled, undefined, false));
    }
    return documentOf([...members]);
  }

  /** For each level of a path, what an otherwise empty document becomes if it omits that level. */
  documentsOmitting(names: readonly string[]): AnyDocument[] {
    return names.map((_, level) => {
      const omitting = names
        .slice(0, level)
        .reduceRight<DocumentValue>((inner, name) => documentOf([[name, inner]]), {});
      return this.fill(omitting, undefined, false) as AnyDocument;
    });
  }

  /** Elements move, so each is paired with a stored element whose fields without defaults are equal. */
  #fillEach(
    elements: readonly DocumentValue[],
    stored: DocumentValue | undefined,
    mayRemove: boolean,
  ): DocumentValue[] {
    const unpaired = new Map<string, DocumentValue[]>();
    for (const element of isArray(stored) ? stored.toReversed() : []) {
      const key = this.#keyOf(element);
      if (unpaired.get(key)?.push(element) === undefined) unpaired.set(key, [element]);
    }
    return elements.map((each) =>
      this.fill(each, unpaired.get(this.#keyOf(each))?.pop(), mayRemove),
    );
  }

  #keyOf(element: DocumentValue): string {
    const others = entriesIn(element).filter(([name]) => !this.#fields.has(name));
    return toHex(encodeDocument(others.toSorted(([a], [b]) => (a < b ? -1 : 1))));
  }
}
