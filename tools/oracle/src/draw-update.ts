import {
  Decimal128,
  type DocumentValue,
  Double,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  documentOf,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";

/** A document and an update that mostly fits it. All values are exact. */
export interface DrawnUpdate {
  /** Without `_id`. */
  readonly document: Members;
  /** Conditions on elements that the document probably has. */
  readonly filter: Members;
  readonly update: DocumentValue;
  readonly arrayFilters?: readonly DocumentValue[];
  readonly collation?: DocumentValue;
}
type Members = [string, DocumentValue][];
/** A name of a path, and the value that it leads to. */
type Step = [string, DocumentValue | undefined];

const NAMES = ["a", "b", "c", "d", "a", "b", "0", "1", "10", "9", "B"];
const NUMBERS: readonly DocumentValue[] = [
  0,
  1,
  2,
  3,
  -1,
  1,
  2,
  2 ** 31 - 1,
  -(2 ** 31),
  0n,
  1n,
  2n,
  2n ** 63n - 1n,
  -(2n ** 63n),
  2n ** 53n + 1n,
  new Double(0),
  new Double(1),
  new Double(2),
  -0,
  0.1,
  -2.5,
  1e308,
  NaN,
  Infinity,
  ...["1", "1.0", "0.00", "-2.50", "1E+6000", "NaN"].map((text) => Decimal128.fromString(text)),
];
const OTHERS: readonly DocumentValue[] = [
  null,
  null,
  true,
  false,
  "",
  "a",
  "A",
  "b",
  "ab",
  new Date(0),
  new Date(5),
  Uint8Array.of(1),
  new ObjectId("0".repeat(24)),
  new Timestamp(1, 2),
  new MinKey(),
  new MaxKey(),
  new RegularExpression("a", ""),
];

/** Draws updates along the paths of their documents, so that most apply and some meet a wrong type. */
export class UpdateDrawer {
  readonly #below: (bound: number) => number;
  #filter: Members = [];
  #arrayFilters: DocumentValue[] = [];

  /** @param below A random integer in [0, bound). */
  constructor(below: (bound: number) => number) {
    this.#below = below;
  }

  draw(): DrawnUpdate {
    this.#filter = [];
    this.#arrayFilters = [];
    const document = documentOf(
      this.#list(2, 5, () => [this.#pick(NAMES), this.#value(3)] as const),
    );
    const update = this.#isRare(10)
      ? this.#list(1, 3, () => this.#stage(document))
      : this.#operators(document);
    return {
      document: entriesOf(document),
      filter: this.#filter,
      update,
      ...(this.#arrayFilters.length > 0 && { arrayFilters: this.#arrayFilters }),
      ...(this.#isRare(10) && { collation: { locale: "en", strength: 2 } }),
    };
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)]!;
  }
  #isRare(oneIn: number): boolean {
    return this.#below(oneIn) === 0;
  }
  #list<T>(min: number, max: number, draw: () => T): T[] {
    return Array.from({ length: min + this.#below(max - min + 1) }, draw);
  }

  #value(depth: number): DocumentValue {
    const kind = this.#below(depth === 0 ? 5 : 10);
    if (kind < 5) return this.#pick(kind < 3 ? NUMBERS : OTHERS);
    if (kind < 7) return this.#object(depth - 1);
    if (kind === 7) return this.#list(0, 4, () => this.#object(depth - 1));
    return this.#isRare(15)
      ? this.#list(14, 16, () => this.#below(4))
      : this.#list(0, 4, () => this.#value(depth - 1));
  }

  #object(depth: number): DocumentValue {
    return documentOf(this.#list(0, 3, () => [this.#pick(NAMES), this.#value(depth)] as const));
  }

  #operators(document: DocumentValue): DocumentValue {
    const operators = new Map<string, Members>();
    for (let left = this.#pick([1, 1, 1, 2, 2, 3, 4]); left > 0; left--) {
      const [names, old] = this.#path(document, true);
      const operator = this.#operatorFor(old);
      const operand = this.#isRare(30) ? this.#value(1) : this.#operand(operator, old, document);
      operators.set(operator, [...(operators.get(operator) ?? []), [names.join("."), operand]]);
    }
    return documentOf([...operators].map(([name, members]) => [name, documentOf(members)]));
  }

  /** A path that follows the document for a while, and one of the values at its end. */
  #path(document: DocumentValue, isDynamic: boolean): [string[], DocumentValue | undefined] {
    const names: string[] = [];
    let value: DocumentValue | undefined = document;
    do {
      const isElement: boolean = Array.isArray(value) && !this.#isRare(12);
      const step: Step = isElement ? this.#element(value as DocumentValue[]) : this.#member(value);
      value = step[1];
      names.push(
        isDynamic && this.#isRare(isElement ? 2 : 100) ? this.#dynamicName(names, value) : step[0],
      );
    } while (
      Array.isArray(value) || isDocument(value)
        ? this.#below(5) < 3
        : this.#isRare(value === undefined ? 4 : 15)
    );
    return [names, value];
  }

  #element(array: readonly DocumentValue[]): Step {
    const position = this.#below(array.length + (this.#isRare(3) ? 3 : 0) || 1);
    return [String(position), array[position]];
  }

  #member(value: DocumentValue | undefined): Step {
    const members = isDocument(value) ? entriesOf(value) : [];
    const name =
      members.length === 0 || this.#isRare(5) ? this.#pick(NAMES) : this.#pick(members)[0];
    return [name, members.find((member) => member[0] === name)?.[1]];
  }

  #dynamicName(before: readonly string[], element: DocumentValue | undefined): string {
    const kind = this.#below(3);
    if (kind === 0) return "$[]";
    const [below, condition] = this.#condition(element);
    if (kind === 1) {
      const name = `x${this.#arrayFilters.length}`;
      this.#arrayFilters.push({ [name + below]: condition });
      return `$[${name}]`;
    }
    // With several conditions on arrays, MongoDB leaves open which gives the position.
    const path = before.filter((name) => !name.startsWith("$")).join(".");
    if (this.#filter.length > 0 || path === "") return "$";
    const isNested = below !== "" && this.#isRare(3);
    this.#filter.push(
      isNested
        ? [path, { $elemMatch: { [below.slice(1)]: condition } }]
        : [path + below, condition],
    );
    return "$";
  }

  /** A path within an element, with its dot, and a condition that the value there may satisfy. */
  #condition(element: DocumentValue = null): [string, DocumentValue] {
    const members = isDocument(element) ? entriesOf(element) : [];
    const [name, value] = members.length === 0 ? ["", element] : this.#pick(members);
    const operator = this.#pick(["$eq", "$eq", "$gte", "$lt", "$ne", "$in"]);
    const condition =
      value instanceof RegularExpression
        ? value
        : { [operator]: operator === "$in" ? [value, this.#value(0)] : value };
    return [name && `.${name}`, condition];
  }

  #operatorFor(old: DocumentValue | undefined): string {
    const always = ["$set", "$unset", "$min", "$max", "$rename", "$setOnInsert"];
    const ofNumbers = ["$inc", "$inc", "$mul", "$mul", "$bit"];
    const ofArrays = [
      "$push",
      "$push",
      "$push",
      "$addToSet",
      "$addToSet",
      "$pop",
      "$pull",
      "$pull",
      "$pullAll",
    ];
    if (old === undefined || this.#isRare(12))
      return this.#pick([...always, "$set", ...ofNumbers, ...ofArrays]);
    if (this.#isRare(4)) return this.#pick(always);
    return this.#pick(Array.isArray(old) ? ofArrays : NUMBERS.includes(old) ? ofNumbers : always);
  }

  #operand(
    operator: string,
    old: DocumentValue | undefined,
    document: DocumentValue,
  ): DocumentValue {
    const elements: readonly DocumentValue[] = Array.isArray(old) ? old : [];
    const element = (): DocumentValue =>
      elements.length === 0 || this.#isRare(3) ? this.#value(1) : this.#pick(elements);
    const bits = (): [string, DocumentValue] => [
      this.#pick(["and", "or", "xor"]),
      this.#pick(NUMBERS.slice(0, 16)),
    ];
    const operands: Record<string, () => DocumentValue> = {
      $inc: () => this.#pick(NUMBERS),
      $mul: () => this.#pick(NUMBERS),
      $bit: () => documentOf(this.#list(1, 2, bits)),
      $rename: () => this.#path(document, false)[0].join("."),
      $pop: () => this.#pick([1, -1, 1n, new Double(-1), Decimal128.fromString("1.0")]),
      $push: () => (this.#isRare(4) ? element() : this.#clauses(this.#list(0, 3, element))),
      $addToSet: () => (this.#isRare(2) ? element() : { $each: this.#list(0, 4, element) }),
      $pullAll: () => this.#list(0, 3, element),
      $pull: () => {
        const [below, condition] = this.#condition(element());
        return this.#isRare(3)
          ? element()
          : below === ""
            ? condition
            : { [below.slice(1)]: condition };
      },
    };
    const draw = operands[operator];
    if (draw !== undefined) return draw();
    return old === undefined || !this.#isRare(5) ? this.#value(1) : old;
  }

  #clauses(each: DocumentValue): DocumentValue {
    const clauses: Members = [["$each", each]];
    const add = (name: string, value: DocumentValue): void => {
      if (this.#isRare(2))
        clauses.splice(this.#below(2), 0, [name, this.#isRare(20) ? this.#pick(NUMBERS) : value]);
    };
    const field = (): [string, number] => [
      this.#list(1, 2, () => this.#pick(NAMES)).join("."),
      this.#pick([1, -1]),
    ];
    add("$position", this.#below(9) - 4);
    add("$slice", this.#below(11) - 5);
    add("$sort", this.#isRare(2) ? this.#pick([1, -1]) : documentOf(this.#list(1, 2, field)));
    return documentOf(clauses);
  }

  #stage(document: DocumentValue): DocumentValue {
    const path = (): string =>
      this.#isRare(15) ? "_id" : this.#path(document, false)[0].join(".");
    const expression = (): DocumentValue =>
      this.#pick([
        `$${path()}`,
        `$${path()}`,
        { $literal: this.#value(1) },
        "$$REMOVE",
        { $size: { $objectToArray: "$$ROOT" } },
      ]);
    const fields = (draw: () => DocumentValue): DocumentValue =>
      documentOf(this.#list(1, 2, () => [path(), draw()]));
    return this.#pick<() => DocumentValue>([
      () => ({ $set: fields(expression) }),
      () => ({ $addFields: fields(expression) }),
      () => ({ $unset: this.#list(1, 2, path) }),
      () => ({ $project: fields(() => 0) }),
      () => ({ $project: fields(() => (this.#isRare(3) ? expression() : 1)) }),
      () => ({
        $replaceWith: {
          $mergeObjects: [
            { [this.#pick(NAMES)]: expression() },
            this.#pick(["$$ROOT", {}, `$${path()}`]),
          ],
        },
      }),
    ])();
  }
}
