/**
 * Adds argument checks to the methods of an object, from a table. A layer's `openX` function does this
 * for its user. KVS's own engine constructs the same classes directly, and pays nothing for the checks.
 */
import {
  badArgument,
  requireFunction,
  requireInteger,
  requireObject,
  requireOneOf,
} from "./arguments.ts";
import { editDistance } from "./closest-name.ts";
import { KvsError } from "./kvs-error.ts";

/** Throws `BAD_ARGUMENT` if the value is invalid. */
export type Check = (name: string, value: unknown) => void;

/** The checks of a method's parameters in their order, or those of an object's properties. */
export type Checks = Readonly<Record<string, Check>>;

export interface CallChecks<Target> {
  /** The methods that throw their errors. */
  readonly throwing: { readonly [Name in keyof Target]?: Checks };
  /** The methods that return a promise, and reject it with their errors. */
  readonly rejecting: { readonly [Name in keyof Target]?: Checks };
  /** Runs before each of those methods, and throws if the object is closed. */
  readonly requireOpen?: () => void;
}

type Method = (this: unknown, ...values: unknown[]) => unknown;

/**
 * Returns a prototype for `Object.setPrototypeOf` whose methods check their arguments, and then call
 * those of `base`. Properties on the object itself would make V8 store its fields in a dictionary.
 */
export function withChecks<Target extends object>(
  base: Target,
  { throwing, rejecting, requireOpen }: CallChecks<Target>,
): Target {
  const prototype = Object.create(base) as Target;
  for (const table of [throwing, rejecting]) {
    for (const [name, checks] of Object.entries(table) as [string, Checks][]) {
      const method = Reflect.get(base, name) as Method;
      const value = checkedMethod(method, checks, table === rejecting, requireOpen);
      Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
    }
  }
  return prototype;
}

function checkedMethod(
  method: Method,
  parameters: Checks,
  rejects: boolean,
  requireOpen: (() => void) | undefined,
): Method {
  const names = Object.keys(parameters);
  const checks = Object.values(parameters);
  return function (...values) {
    try {
      requireOpen?.();
      for (let at = 0; at < checks.length; at++) checks[at]!(names[at]!, values[at]);
    } catch (error) {
      if (rejects) return Promise.reject(error);
      throw error;
    }
    return method.apply(this, values);
  };
}

/** Also accepts `undefined`. */
export function optional(check: Check): Check {
  return (name, value) => {
    if (value !== undefined) check(name, value);
  };
}

/** Both bounds are inclusive. */
export function integerFrom(min: number, max?: number): Check {
  return (name, value) => requireInteger(name, value as number, min, max);
}

/** Accepts fractions and `Infinity`, but not `NaN`. */
export function numberFrom(min: number): Check {
  return (name, value) => {
    if (typeof value !== "number" || !(value >= min))
      throw badArgument(name, `a number of at least ${min}`, value);
  };
}

export function oneOf(allowed: readonly string[]): Check {
  return (name, value) => requireOneOf(name, value as string, allowed);
}

/** @param expected Completes "NAME must be …". */
export function satisfying(expected: string, isValid: (value: unknown) => boolean): Check {
  return (name, value) => {
    if (!isValid(value)) throw badArgument(name, expected, value);
  };
}

export const aBoolean: Check = satisfying("a boolean", (value) => typeof value === "boolean");
export const aPositiveNumber: Check = satisfying(
  "a positive number",
  (value) => typeof value === "number" && value > 0,
);
export const aString: Check = satisfying("a string", (value) => typeof value === "string");

/** For a callback whose result is used at once, where a promise would be taken for that result. */
export const aSynchronousFunction: Check = (name, value) => {
  requireFunction(name, value);
  if (Reflect.get(value as object, Symbol.toStringTag) === "AsyncFunction")
    throw refusal(name, "a synchronous function, not an async function");
};

/** An array, a generator or a stream, but no string. */
export const anIterable: Check = satisfying(
  "an iterable or an async iterable",
  (value) =>
    typeof value === "object" &&
    value !== null &&
    (Symbol.iterator in value || Symbol.asyncIterator in value),
);

/** An object with these properties, which messages call `NAME.PROPERTY`. Others are ignored. */
export function objectWith(properties: Checks): Check {
  const entries = Object.entries(properties);
  return (name, value) => {
    requireObject(name, value);
    for (const [property, check] of entries)
      check(`${name}.${property}`, Reflect.get(value as object, property));
  };
}

/** As `objectWith`, where a string in place of the object may be a key, which no message must show. */
export function secretObjectWith(properties: Checks): Check {
  const check = objectWith(properties);
  return (name, value) => {
    if (typeof value === "string") throw refusal(name, "an object, not a string");
    check(name, value);
  };
}

function refusal(name: string, expected: string): KvsError {
  const options = { outcome: "none", details: { argument: name } } as const;
  return new KvsError("BAD_ARGUMENT", `${name} must be ${expected}`, options);
}

/**
 * An object of options, or `undefined`. Each option may be `undefined`, too.
 *
 * A property that is no option is ignored, because programs pass objects that also serve other
 * purposes. It is refused only if it looks like a mistake for an option that is absent.
 *
 * @param confusions Names that other libraries use, each with the options that it may stand for.
 */
export function optionsOf(
  options: Checks,
  confusions: Readonly<Record<string, readonly string[]>> = {},
): Check {
  const checks = new Map(Object.entries(options));
  const confused = new Map(Object.entries(confusions));
  return optional((name, value) => {
    if (typeof value !== "object" || value === null || isCollection(value))
      throw badArgument(name, "an object of options", value);
    const given = value as Readonly<Record<string, unknown>>;
    const isAbsent = (option: string): boolean => given[option] === undefined;
    for (const property in given) {
      if (isAbsent(property)) continue;
      const check = checks.get(property);
      if (check !== undefined) {
        check(name === "options" ? property : `${name}.${property}`, given[property]);
        continue;
      }
      const meant =
        confused.get(property)?.every(isAbsent) === true
          ? confused.get(property)![0]
          : [...checks.keys()].find((each) => isAbsent(each) && isMisspelling(property, each));
      if (meant !== undefined) throw badArgument("the name of an option", `"${meant}"`, property);
    }
  });
}

/** A copy of options that can be spread over their defaults, because no value is `undefined`. */
export function definedOptions<Options extends object>(options: Options): Options {
  const entries = Object.entries(options).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Options;
}

function isCollection(value: object): boolean {
  return Array.isArray(value) || ArrayBuffer.isView(value);
}

/** A name of this length may have two wrong letters, and a shorter name only one. */
const LONG_NAME_LENGTH = 8;
/** A shorter name is the beginning of an option only by chance. */
const PREFIX_LENGTH_MIN = 5;

/** Whether a name has a wrong letter or case, or lacks the end, as `timeout` does for `timeoutMs`. */
function isMisspelling(name: string, option: string): boolean {
  if (name.length >= PREFIX_LENGTH_MIN && option.startsWith(name)) return true;
  const distanceMax = option.length >= LONG_NAME_LENGTH ? 2 : 1;
  if (Math.abs(name.length - option.length) > distanceMax) return false;
  return editDistance(name.toLowerCase(), option.toLowerCase()) <= distanceMax;
}
