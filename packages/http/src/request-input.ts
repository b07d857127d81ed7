/** Reads the query and the body of a request, as its route describes them. All failures are `HTTP_…`. */
import {
  type DocumentValue,
  type ReadNotes,
  UnfitValue,
  decodeUtf8,
  fromJson,
  isUtf8,
} from "@kvs/codec";
import { type HttpRequest, isKvsError, withoutCode } from "@kvs/env";
import { type HttpGateway } from "@kvs/protocol";
import { badRequest, httpError } from "./errors.ts";
import type { CompleteRoute } from "./route.ts";
import { percentDecoded } from "./router.ts";
import { type Fields, checked, unknownName } from "./schema.ts";

/** A body is parsed in one turn of the event loop, which must stay well below the timeout of an election. */
const BODY_BYTES_MAX: number = 4 << 20;

export const BODY_LIMIT: NonNullable<HttpGateway["bodyLimit"]> = {
  bytesMax: BODY_BYTES_MAX,
  errorFor(length) {
    const message = `the body has ${length} bytes, and may have ${BODY_BYTES_MAX}; split it, or use a client`;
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
    if (!Object.hasOwn(fields, name))
      throw unknownName("this route has no parameter", name, fields);
    if (Object.hasOwn(members, name)) throw badRequest(`the parameter ${name} is given twice`);
    const schema = fields[name]!;
    const at = `the parameter ${name}`;
    const text =
      rest.length === 0 && schema.type === "boolean" ? "true" : percentDecoded(rest.join("="));
    members[name] = checked(schema, schema.type === "string" ? text : parseJson(text, at), at);
  }
  return members;
}

/** A body is JSON whatever its `Content-Type` says, because `curl -d` and Python's `urllib` call everything a form. */
export function readBody({ body: bytes }: HttpRequest, { body: schema }: CompleteRoute): unknown {
  if (bytes.length === 0) {
    if (schema === undefined || schema.required?.length === 0) return {};
    throw badRequest("this request needs a body of JSON");
  }
  if (bytes.length > BODY_BYTES_MAX) throw BODY_LIMIT.errorFor(bytes.length);
  if (!isUtf8(bytes)) throw badRequest("the body is not UTF-8");
  return checked(schema ?? NO_MEMBERS, parseJson(decodeUtf8(bytes), "the body"), "body");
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
    value = fromJson(text, notes, true);
  } catch (error) {
    if (error instanceof SyntaxError) throw badRequest(`${at} is not JSON: ${error.message}`);
    if (isKvsError(error)) throw badRequest(`in ${at}, ${withoutCode(error)}`);
    throw error instanceof UnfitValue ? badRequest(`in ${at}, ${error.message}`) : error;
  }
  const loss = notes.losses.find((each) => !ROUNDED.test(each));
  if (loss !== undefined) throw badRequest(`in ${at}, ${loss.split(";")[0]!}`);
  return value;
}
