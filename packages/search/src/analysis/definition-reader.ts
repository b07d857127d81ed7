import { type DocumentValue, Double, entriesOf, isDocument } from "@kvs/codec/internal";
import { badAnalyzer, quoted } from "./analyzer-error.ts";

/** Reads the members of one object in the definition of an analyzer. Each method throws `SEARCH_BAD_ANALYZER` for a wrong value. */
export class DefinitionReader {
  readonly #at: string;
  readonly #members: ReadonlyMap<string, unknown>;
  readonly #asked = new Set<string>();

  /** @param at Where the object stands, for messages. */
  constructor(value: unknown, at: string) {
    this.#at = at;
    const given = value as DocumentValue;
    if (!isDocument(given)) throw badAnalyzer(`${at} must be an object`);
    this.#members = new Map(entriesOf(given));
  }

  refusal(problem: string): Error {
    return badAnalyzer(`${this.#at}: ${problem}`);
  }

  /** Refuses the members that nobody has asked for. */
  finish(): void {
    const other = [...this.#members.keys()].find((name) => !this.#asked.has(name));
    if (other !== undefined)
      throw this.refusal(
        `unknown option ${quoted(other)}; expected one of ${[...this.#asked].join(", ")}`,
      );
  }

  string(name: string, lengthMax: number): string {
    const value = this.#take(name);
    if (typeof value === "string" && value.length <= lengthMax) return value;
    throw this.refusal(`${name} must be a string of at most ${lengthMax} characters`);
  }

  integer(name: string, min: number, max: number, fallback?: number): number {
    const given = this.#take(name) ?? fallback;
    const isNumber =
      typeof given === "number" || typeof given === "bigint" || given instanceof Double;
    const value = isNumber ? Number(given) : Number.NaN;
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    throw this.refusal(`${name} must be a whole number from ${min} to ${max}`);
  }

  boolean(name: string, fallback: boolean): boolean {
    const value = this.#take(name) ?? fallback;
    if (typeof value === "boolean") return value;
    throw this.refusal(`${name} must be true or false`);
  }

  choice<T extends string>(name: string, choices: readonly T[], fallback?: T): T {
    const value = this.#take(name) ?? fallback;
    if (choices.includes(value as T)) return value as T;
    const problem =
      typeof value === "string" ? `${quoted(value)} is not supported` : "must be a string";
    throw this.refusal(`${name} ${problem}; use one of ${choices.join(", ")}`);
  }

  /** An absent list is empty. */
  strings(name: string, countMax: number): readonly string[] {
    const list = this.#list(name, countMax);
    if (list.every((each) => typeof each === "string")) return list;
    throw this.refusal(`${name} must be an array of strings`);
  }

  /** An absent list is empty. */
  objects(name: string, countMax: number): DefinitionReader[] {
    const list = this.#list(name, countMax);
    return list.map((each, at) => new DefinitionReader(each, `${this.#at}.${name}[${at}]`));
  }

  object(name: string): DefinitionReader {
    return new DefinitionReader(this.#take(name), `${this.#at}.${name}`);
  }

  names(): string[] {
    return [...this.#members.keys()];
  }

  #list(name: string, countMax: number): readonly unknown[] {
    const value = this.#take(name) ?? [];
    if (Array.isArray(value) && value.length <= countMax) return value as unknown[];
    throw this.refusal(`${name} must be an array of at most ${countMax} elements`);
  }

  #take(name: string): unknown {
    this.#asked.add(name);
    return this.#members.get(name);
  }
}
