/**
 * Stands in for `zod/mini` in web.js, where it saves 8 KB. It has the functions with which `@kvs/protocol` describes a
 * server's answers, with zod's results and with the issues that `MessageSchema` describes. Servers always use zod.
 */
interface Issue {
  readonly code: string;
  readonly input: unknown;
  readonly path: PropertyKey[];
}

/** Gives the value as the schema reads it. @throws {Mismatch} */
type Read = (input: unknown) => unknown;

class Mismatch extends Error {
  readonly issue: Issue;

  constructor(input: unknown, code: string, details?: object) {
    super(code);
    this.issue = { code, input, path: [], ...details };
  }
}

class Schema {
  readonly read: Read;

  constructor(read: Read) {
    this.read = read;
  }

  check(next: Schema): Schema {
    return pipe(this, next);
  }

  safeParse(input: unknown, { error }: { readonly error: (issue: Issue) => string }): object {
    try {
      return { success: true, data: this.read(input) };
    } catch (thrown) {
      if (!(thrown instanceof Mismatch)) throw thrown;
      const { issue } = thrown;
      return { success: false, error: { issues: [{ ...issue, message: error(issue) }] } };
    }
  }
}

function demand(holds: (input: never) => boolean, code: string, details?: object): Schema {
  return new Schema((input) => {
    if (holds(input as never)) return input;
    throw new Mismatch(input, code, details);
  });
}

function ofType(expected: string, holds: (input: unknown) => boolean): Schema {
  return demand(holds, "invalid_type", { expected });
}

function readAt(place: PropertyKey, schema: Schema, input: unknown): unknown {
  try {
    return schema.read(input);
  } catch (thrown) {
    if (thrown instanceof Mismatch) thrown.issue.path.unshift(place);
    throw thrown;
  }
}

function isObject(input: unknown): boolean {
  return typeof input === "object" && input !== null && !Array.isArray(input);
}

export const unknown = (): Schema => new Schema((input) => input);
export const string = (): Schema => ofType("string", (input) => typeof input === "string");
export const boolean = (): Schema => ofType("boolean", (input) => typeof input === "boolean");
export const number = (): Schema => ofType("number", Number.isFinite);
export const int = (): Schema => number().check(ofType("int", Number.isSafeInteger));
export const custom = (holds: (input: unknown) => boolean): Schema => demand(holds, "custom");
export const literal = (value: unknown): Schema => oneOf([value]);
export const transform = (change: Read): Schema => new Schema(change);

export function nonnegative(): Schema {
  return demand((input: number) => input >= 0, "too_small", { minimum: 0 });
}

export function maxLength(maximum: number): Schema {
  return demand((input: string) => input.length <= maximum, "too_big", { maximum });
}

function oneOf(values: readonly unknown[]): Schema {
  return demand((input) => values.includes(input), "invalid_value", { values });
}

export function pipe(first: Schema, second: Schema): Schema {
  return new Schema((input) => second.read(first.read(input)));
}

export function optional(schema: Schema): Schema {
  return new Schema((input) => (input === undefined ? input : schema.read(input)));
}

export function nullish(schema: Schema): Schema {
  return optional(new Schema((input) => (input === null ? input : schema.read(input))));
}

function orElse(schema: Schema, fallback: unknown): Schema {
  return new Schema((input) => {
    try {
      return schema.read(input);
    } catch {
      return fallback;
    }
  });
}

export function array(item: Schema): Schema {
  const read: Read = (input) => (input as unknown[]).map((each, at) => readAt(at, item, each));
  return ofType("array", Array.isArray).check(new Schema(read));
}

export function record(_names: Schema, member: Schema): Schema {
  const read: Read = (input) =>
    Object.fromEntries(
      Object.entries(input as object).map(([name, each]) => [name, readAt(name, member, each)]),
    );
  return ofType("record", isObject).check(new Schema(read));
}

/** Unknown members are dropped, and absent ones stay absent. */
export function object(members: Readonly<Record<string, Schema>>): Schema {
  const read: Read = (input) => {
    const given = input as Record<string, unknown>;
    const known: Record<string, unknown> = {};
    for (const [name, member] of Object.entries(members)) {
      const value = readAt(name, member, given[name]);
      if (value !== undefined || name in given) known[name] = value;
    }
    return known;
  };
  return ofType("object", isObject).check(new Schema(read));
}

export { orElse as catch, oneOf as enum };
