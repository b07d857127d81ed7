/** Reads the objects of Atlas Search's JSON, in definitions and in stages. Each error names its place. */
import { type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import { closestName } from "@kvs/env/internal";
import { isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import { showValue } from "../../language/show-value.ts";

/** Makes the error for a problem at a place, such as `definition.mappings`. */
export type Refusal = (at: string, problem: string, isUnsupported: boolean) => Error;

/**
 * What an option with the value null is. Atlas takes it for absent, and so do KVS's stages once `only` has named it as an option.
 * Definitions refuse it, because they are stored, and an older node could not compile them.
 */
type Nulls = "wrong" | "absent";

/** One object of options. A getter gives `undefined` for an absent option, and throws for a wrong one. */
export class Options {
  readonly at: string;
  readonly #members: Map<string, DocumentValue>;
  readonly #refusal: Refusal;
  readonly #nulls: Nulls;

  constructor(value: DocumentValue, at: string, refusal: Refusal, nulls: Nulls = "wrong") {
    if (!isDocument(value))
      throw refusal(at, `expected an object, but got ${showValue(value)}`, false);
    this.at = at;
    this.#members = new Map(entriesOf(value));
    this.#refusal = refusal;
    this.#nulls = nulls;
  }

  get names(): string[] {
    return [...this.#members.keys()];
  }

  /** Refuses every option but the `known` ones. Those that are `unsupported` exist in Atlas Search. */
  only(known: readonly string[], unsupported: readonly string[] = []): this {
    for (const [name, value] of this.#members) {
      // `equals` searches for a `value` of null.
      const isAbsent = this.#nulls === "absent" && value === null && name !== "value";
      if (isAbsent && (known.includes(name) || unsupported.includes(name)))
        this.#members.delete(name);
      else if (unsupported.includes(name)) throw this.unsupported(name, name);
      else if (!known.includes(name))
        throw this.error(undefined, `unknown option ${showValue(name)}; ${adviceOf(name, known)}`);
    }
    return this;
  }

  /** Options that have no effect in KVS, but whose values must be valid. */
  accept(choices: Readonly<Record<string, readonly (string | boolean)[]>>): this {
    for (const [name, allowed] of Object.entries(choices)) this.choice(name, allowed);
    return this;
  }

  value(name: string): DocumentValue | undefined {
    return this.#members.get(name);
  }

  /** For `options.text("query") ?? options.missing("query")`. */
  missing(name: string): never {
    throw this.error(undefined, `"${name}" is required`);
  }

  text(name: string): string | undefined {
    const value = this.value(name);
    if (value === undefined || typeof value === "string") return value;
    throw this.wrong(name, "a string");
  }

  /** One string, or a list of at least one. */
  texts(name: string): readonly string[] | undefined {
    const list = this.list(name);
    if (list === undefined) return undefined;
    if (list.length > 0 && list.every((each) => typeof each === "string")) return list;
    throw this.wrong(name, "a string or a list of strings");
  }

  /** A single value counts as a list of one. */
  list(name: string): readonly DocumentValue[] | undefined {
    const value = this.value(name);
    return value === undefined || Array.isArray(value) ? value : [value];
  }

  flag(name: string): boolean | undefined {
    return this.choice(name, [true, false]);
  }

  choice<const T extends string | boolean>(name: string, choices: readonly T[]): T | undefined {
    const value = this.value(name);
    if (value === undefined || choices.includes(value as T)) return value as T | undefined;
    throw this.wrong(name, choices.map((each) => showValue(each)).join(" or "));
  }

  number(name: string, min: number, max: number): number | undefined {
    const value = this.value(name);
    if (value === undefined) return undefined;
    const number = isNumber(value) ? toDouble(value) : NaN;
    if (number >= min && number <= max) return number;
    throw this.wrong(name, `a number from ${min} to ${max}`);
  }

  integer(name: string, min: number, max: number = 2 ** 31 - 1): number | undefined {
    const number = this.number(name, min, max);
    if (number === undefined || Number.isInteger(number)) return number;
    throw this.wrong(name, "an integer");
  }

  object(name: string): Options | undefined {
    const value = this.value(name);
    return value === undefined ? undefined : this.within(value, name);
  }

  /** One object, or a list of them. */
  objects(name: string): Options[] {
    const value = this.value(name);
    if (!Array.isArray(value)) return value === undefined ? [] : [this.within(value, name)];
    return (value as DocumentValue[]).map((each, at) => this.within(each, `${name}[${at}]`));
  }

  within(value: DocumentValue, name: string): Options {
    return new Options(value, this.#place(name), this.#refusal, this.#nulls);
  }

  wrong(name: string, expected: string): Error {
    return this.error(name, `expected ${expected}, but got ${showValue(this.value(name))}`);
  }

  /** @param name That of the option, or `undefined` for the whole object. */
  error(name: string | undefined, problem: string): Error {
    return this.#refusal(this.#place(name), problem, false);
  }

  unsupported(name: string, what: string): Error {
    return this.#refusal(this.#place(name), `KVS does not support ${what}`, true);
  }

  #place(name: string | undefined): string {
    if (name === undefined) return this.at;
    return this.at === "" ? name : `${this.at}.${name}`;
  }
}

/** What to write in place of an unknown name. */
export function adviceOf(name: string, known: readonly string[]): string {
  const closest = closestName(name, known);
  if (closest !== undefined) return `did you mean ${showValue(closest)}?`;
  return known.length === 0 ? "remove it" : `expected one of ${known.slice(0, 30).join(", ")}`;
}
