/** Reads the query and the body of a request, as its route describes them. All failures are `HTTP_…`. */
import {
  type DocumentValue,
  type ReadNotes,
  UnfitValue,
  decodeUtf8,
  fromJson,
  fromJsonInTurns,
  isUtf8,
} from "@kvs/codec/internal";
import {
  type HttpRequest,
  Mutex,
  type TurnBudget,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import { type HttpGateway } from "@kvs/protocol";
import { badRequest, httpError } from "./errors.ts";
import type { CompleteRoute } from "./route.ts";
import { percentDecoded } from "./router.ts";
import { type Fields, checked, unknownName } from "./schema.ts";
import { Turns } from "./turns.ts";

/** What a body holds is checked and encoded in one turn of the event loop, which must stay well below the timeout of an election. */
const BODY_BYTES_MAX: number = 4 << 20;

/** A longer body is parsed over several turns. */
const AT_ONCE_BYTES_MAX: number = 64 << 10;
/** A body can take fifty times its length once it is parsed, so a node parses only one at a time that is longer than this. */
const SIDE_BY_SIDE_BYTES_MAX: number = 512 << 10;

export const BODY_LIMIT: NonNullable<HttpGateway["bodyLimit"]> = {
  bytesMax: BODY_BYTES_MAX,
  errorFor(length) {
    const message = `the request body is ${length} bytes, but the limit is ${BODY_BYTES_MAX}; split it, or use a client library`;
    return httpError("HTTP_TOO_LARGE", message);
  },
};

export type Members = Readonly<Record<string, unknown>>;

export function readQuery(query: string, fields: Fields): Members {
  const members: Record<string, unknown> = {};
  if (query === "") return members;
  for (const pair of query.replaceAll("+", " ").split("&")) {
    if (pair === "") continue;
    const [given, ...rest] = pair.split("=");
    const name = percentDecoded(given!);
    if (!Object.hasOwn(fields, name)) throw unknownName("unknown query parameter", name, fields);
    if (Object.hasOwn(members, name))
      throw badRequest(`the parameter "${name}" must not be given more than once`);
    const schema = fields[name]!;
    const at = `the parameter "${name}"`;
    const text =
      rest.length === 0 && schema.type === "boolean" ? "true" : percentDecoded(rest.join("="));
    members[name] = checked(schema, schema.type === "string" ? text : parseJson(text, at), at);
  }
  return members;
}

/** Reads the bodies of one node. A body is JSON whatever its `Content-Type` says, because `curl -d` and Python's `urllib` call everything a form. */
export class BodyReader {
  readonly #budget: Pick<TurnBudget, "wait">;
  /** Each owner has one long body parsed at a time, so that of another owner waits for no more than one. */
  readonly #owners = new Turns();
  readonly #longest = new Mutex();

  constructor(budget: Pick<TurnBudget, "wait">) {
    this.#budget = budget;
  }

  /** @returns A promise only for a long body. */
  read(
    { body: bytes }: HttpRequest,
    { body: schema }: CompleteRoute,
    owner: string | undefined,
  ): unknown {
    if (bytes.length === 0) {
      if (schema === undefined || schema.required?.length === 0) return {};
      throw badRequest("this request requires a JSON body");
    }
    if (bytes.length > BODY_BYTES_MAX) throw BODY_LIMIT.errorFor(bytes.length);
    if (!isUtf8(bytes)) throw badRequest("the body is not valid UTF-8");
    const check = (value: DocumentValue): unknown => checked(schema ?? NO_MEMBERS, value, "body");
    return bytes.length <= AT_ONCE_BYTES_MAX
      ? check(parseJson(decodeUtf8(bytes), "the body"))
      : this.#parseInOrder(bytes, owner).then(check);
  }

  #parseInOrder(bytes: Uint8Array, owner: string = ""): Promise<DocumentValue> {
    const parse = (): Promise<DocumentValue> => this.#parseInTurns(bytes);
    const isLongest = bytes.length > SIDE_BY_SIDE_BYTES_MAX;
    return this.#owners.take(owner, isLongest ? () => this.#longest.run(parse) : parse);
  }

  async #parseInTurns(bytes: Uint8Array): Promise<DocumentValue> {
    const notes: ReadNotes = { losses: [] };
    await this.#budget.wait();
    const value = await fromJsonInTurns(decodeUtf8(bytes), this.#budget, notes, "escaped").catch(
      (error: unknown) => {
        throw refusalOf(error, "the body");
      },
    );
    refuseLosses(notes, "the body");
    await this.#budget.wait();
    return value;
  }
}

/** Many clients send `{}` with every POST. */
const NO_MEMBERS = { type: "object", properties: {} } as const;

/** The note of a number with more digits than a double has, or of a date with microseconds. Many programs write those. */
const ROUNDED = /^\S+ is kept as \S+$/;

/** Reads Extended JSON, relaxed or canonical. A repeated name and a malformed type wrapper are refused. */
export function parseJson(text: string, at: string): DocumentValue {
  const notes: ReadNotes = { losses: [] };
  let value: DocumentValue;
  try {
    value = fromJson(text, notes, "escaped");
  } catch (error) {
    throw refusalOf(error, at);
  }
  refuseLosses(notes, at);
  return value;
}

function refusalOf(error: unknown, at: string): unknown {
  if (error instanceof SyntaxError) return badRequest(`${at} is not valid JSON: ${error.message}`);
  if (isKvsError(error)) return badRequest(`in ${at}, ${withoutCode(error)}`);
  return error instanceof UnfitValue ? badRequest(`in ${at}, ${error.message}`) : error;
}

function refuseLosses({ losses }: ReadNotes, at: string): void {
  const loss = losses.find((each) => !ROUNDED.test(each));
  if (loss !== undefined) throw badRequest(`in ${at}, ${loss.split(";")[0]!}`);
}
