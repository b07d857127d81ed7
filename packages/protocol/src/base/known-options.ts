import { closestName } from "@kvs/env/internal";
import { describeGiven } from "./arguments.ts";
import { protocolError } from "./protocol-error.ts";

/**
 * Lists every option of a type, so that the compiler reports a missing one. An option that
 * restricts a call has `ifUndefined`: it refuses `undefined` with this advice, so that an unset
 * variable cannot lift the restriction.
 */
export type OptionNames<T extends object> = {
  readonly [Name in keyof T]-?: true | { readonly ifUndefined: string };
};

/**
 * Rejects unknown options. A misspelt option would otherwise be ignored: a find would return every document, a value
 * would never expire, a write would lose its condition.
 */
export class KnownOptions<T extends object> {
  readonly #call: string;
  readonly #names: ReadonlySet<string>;
  /** The options that may be `undefined`. */
  readonly #plainNames = new Set<string>();
  readonly #undefinedAdvice = new Map<string, string>();
  readonly #advice: (name: string) => string | undefined;

  /**
   * @param call The name of the method, for messages.
   * @param advice Advice for an unknown name, where suggesting the closest name is not enough.
   */
  constructor(
    call: string,
    names: NoInfer<OptionNames<T>>,
    advice: (name: string) => string | undefined = () => undefined,
  ) {
    this.#call = call;
    this.#names = new Set(Object.keys(names));
    this.#advice = advice;
    for (const [name, entry] of Object.entries<true | { readonly ifUndefined: string }>(names)) {
      if (entry === true) this.#plainNames.add(name);
      else this.#undefinedAdvice.set(name, entry.ifUndefined);
    }
  }

  has(name: string): boolean {
    return this.#names.has(name);
  }

  /**
   * Returns the checked options, or an empty object for `undefined`.
   *
   * @throws {KvsError} `BAD_OPTION` for a value that is not an object, and for a member that is unknown, unless it is
   *   `undefined`: that counts as not given, except for an option with `ifUndefined`.
   *
   * Cost: a look-up for each member; nothing is allocated.
   */
  read(options: T | undefined): T {
    if (options === undefined) return NONE as T;
    if (typeof options !== "object" || options === null) throw this.#noObject(options);
    if (options.constructor !== Object && isBuiltIn(options)) throw this.#noObject(options);
    for (const name in options) {
      if (!this.#plainNames.has(name)) this.#check(options, name);
    }
    return options;
  }

  #check(options: T, name: string): void {
    const advice = this.#undefinedAdvice.get(name);
    if (advice === undefined) return this.#refuse(options, name);
    if (options[name as keyof T] !== undefined) return;
    const message = `the option "${name}" of ${this.#call} must not be undefined; ${advice}`;
    throw protocolError("BAD_OPTION", message, { details: { option: name } });
  }

  #refuse(options: T, name: string): void {
    // Inherited members, such as additions to `Object.prototype`, are not options.
    if (!Object.hasOwn(options, name) || options[name as keyof T] === undefined) return;
    if (Array.isArray(options)) throw this.#noObject(options);
    const nearest = name.startsWith("$") ? undefined : closestName(name, [...this.#names]);
    const advice = this.#advice(name) ?? (nearest === undefined ? this.#list() : undefined);
    const parts = nearest === undefined ? [] : [`did you mean ${nearest}?`];
    if (advice !== undefined) parts.push(nearest === undefined ? advice : capitalised(advice));
    const shown = JSON.stringify(name.slice(0, 40));
    const message = `${this.#call} has no option ${shown}; ${parts.join(" ")}`;
    throw protocolError("BAD_OPTION", message, { details: { option: name.slice(0, 40) } });
  }

  #noObject(options: unknown): Error {
    const message = `the options of ${this.#call} must be an object, but got ${describeGiven(options, this.#list())}`;
    return protocolError("BAD_OPTION", message);
  }

  #list(): string {
    return this.#names.size === 0
      ? "no options are supported yet"
      : `valid options: ${[...this.#names].join(", ")}`;
  }
}

/** Whether a value keeps its data outside its properties, as a `Date`, a `Map` and a promise do. */
function isBuiltIn(value: object): boolean {
  const hasTag = Object.prototype.toString.call(value) !== "[object Object]";
  return hasTag && Object.keys(value).length === 0;
}

function capitalised(sentence: string): string {
  return sentence.slice(0, 1).toUpperCase() + sentence.slice(1);
}

const NONE: object = Object.freeze({});
