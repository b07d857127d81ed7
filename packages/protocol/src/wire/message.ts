import { checkDocument } from "@kvs/codec";
import { describeValue } from "@kvs/env/internal";
import { Packr } from "msgpackr/pack";
import * as z from "zod/mini";
import { type ProtocolErrorCode, protocolError } from "../base/protocol-error.ts";

/**
 * Administrative messages are rare: two per connection, and a few a second in a cluster. msgpackr encodes them and zod
 * checks them. Hot data (keys, values, documents, queries) use `@kvs/codec`.
 *
 * Programs of the first release read them with `@kvs/codec`, so the bytes must match that codec's:
 *
 * - without `useRecords: false`, objects are records of msgpackr's own, and 64 to 127 take two bytes;
 * - without `variableMapSize`, each object takes two bytes more;
 * - without `skipValues`, a member that is `undefined` becomes an extension, which the others refuse.
 *
 * msgpackr trusts lengths and nesting, so the bytes are checked before it sees them. The entry `msgpackr/pack` has no native
 * add-on, and `zod/mini` generates no code. Public types are written out, because `isolatedDeclarations` refuses `z.infer`.
 * Add a new member to both the interface and the schema, as an optional one.
 */
const FORMAT = {
  useRecords: false,
  variableMapSize: true,
  skipValues: [undefined],
  int64AsType: "number",
} as const;
const PACKR = new Packr(FORMAT);

/** The bytes of a message, as `MessageSchema` reads them. Members that are `undefined` are left out. */
export function packMessage(message: object): Uint8Array {
  return PACKR.pack(message);
}

/**
 * A schema for exactly the members of `T`. `T` is declared, not inferred, because applications see it and do not have
 * zod. For the same reason the package exports nothing from this file.
 */
export type MembersOf<T> = {
  readonly [Name in keyof T]-?: undefined extends T[Name]
    ? z.ZodMiniOptional<z.core.$ZodType<T[Name]>>
    : z.core.$ZodType<T[Name]>;
};

/** An object with these members. Others, of later versions, are ignored. */
export function objectSchema<T>(members: MembersOf<T>): z.ZodMiniType<T> {
  return z.object(members) as unknown as z.ZodMiniType<T>;
}

/** An integer from 0 to 2^53 - 1. */
export function countSchema(): z.ZodMiniType<number> {
  return z.int().check(z.nonnegative());
}

export interface MessageLimits {
  /** The longest encoded message. */
  readonly maxBytes: number;
  /** Default: `PROTOCOL_MALFORMED`. */
  readonly code?: ProtocolErrorCode;
}

/** The nesting limit; the deepest message has 3. The rest is for members of later versions. */
const DEPTH_MAX = 16;

/** What a message holds, how it is checked, and how long it may be. */
export class MessageSchema<T> {
  readonly #what: string;
  readonly #members: () => MembersOf<T>;
  readonly #limits: MessageLimits;
  #schema: z.ZodMiniType<T> | undefined;

  /**
   * @param what What the message is, for errors: `the status of a cluster`.
   * @param members Is called for the first message, so that an embedded database never loads zod.
   */
  constructor(what: string, limits: MessageLimits, members: () => MembersOf<T>) {
    this.#what = what;
    this.#members = members;
    this.#limits = limits;
  }

  /**
   * Reads a message that the other side sent. msgpackr trusts its input: it recurses without limit and accepts its own
   * extensions. So `checkDocument` validates the bytes first.
   *
   * @throws {KvsError} as `check`; `CODEC_…`.
   */
  read(bytes: Uint8Array): T {
    checkDocument(bytes, { maxBytes: this.#limits.maxBytes, depthMax: DEPTH_MAX });
    return this.check(PACKR.unpack(bytes));
  }

  /** Validates a value and drops unknown members. @throws {KvsError} with this message's code, naming the wrong member. */
  check(value: unknown): T {
    this.#schema ??= objectSchema(this.#members());
    const result = this.#schema.safeParse(value, { error: describeIssue });
    if (result.success) return result.data;
    const { path, message } = result.error.issues[0]!;
    const place = path.length === 0 ? "it" : showPath(path);
    throw protocolError(
      this.#limits.code ?? "PROTOCOL_MALFORMED",
      `${this.#what} is malformed: ${place} ${message}`,
    );
  }
}

/** `["members", 0, "role"]` → `members[0].role`. */
function showPath(path: readonly PropertyKey[]): string {
  return path
    .map((part) => (typeof part === "number" ? `[${part}]` : `.${String(part)}`))
    .join("")
    .slice(1);
}

/** Describes a wrong member. It is passed to each parse, since an application may have changed zod's global messages. */
function describeIssue(issue: z.core.$ZodRawIssue): string {
  if (issue.input === undefined) return "is missing";
  return `must be ${wantedBy(issue)}, but got ${describeValue(issue.input)}`;
}

function wantedBy(issue: z.core.$ZodRawIssue): string {
  if (issue.code === "invalid_value") return `one of ${issue.values.join(", ")}`;
  if (issue.code === "invalid_type") return KINDS[issue.expected] ?? issue.expected;
  if (issue.code === "too_small") return `at least ${issue.minimum}`;
  return issue.code === "too_big" ? `at most ${issue.maximum}` : "a valid value";
}

const KINDS: Readonly<Record<string, string>> = {
  array: "an array",
  boolean: "true or false",
  int: "an integer",
  number: "a number",
  object: "an object",
  string: "a string",
};
