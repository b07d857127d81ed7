/** What a route answers, and how that becomes bytes. Stored text appears only within JSON, or percent-encoded. */
import {
  type ExtendedJson,
  encodeUtf8,
  entriesOf,
  isDocument,
  toEscapedJson,
  toJson,
} from "@kvs/codec/internal";
import {
  type HttpBodyStream,
  type HttpResponse,
  type KvsError,
  withoutCode,
} from "@kvs/env/internal";
import { retryAfterMsOf, withoutData } from "@kvs/protocol/internal";
import { type Tagged, tagOf } from "./entity-tags.ts";
import { statusOf } from "./errors.ts";
import { FLAG, OBJECT, type Schema, TEXT, choice, described, output } from "./schema.ts";

export interface Reply extends Tagged {
  /** Default: 200, or 204 without a body. */
  readonly status?: number;
  /** JSON. As bytes, it already ends with a line break. */
  readonly body?: string | Uint8Array;
  /** As `HttpResponse.onSent`. */
  readonly onSent?: () => void;
  readonly stream?: HttpBodyStream;
  /** Whether `version` is that of the commit, and the body holds nothing else. */
  readonly isCommit?: boolean;
  /** In ASCII. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** A user's value, written as Extended JSON. The numbers around it, such as counts and versions, stay plain in both forms. */
export class Data {
  readonly text: string;

  constructor(value: unknown, form: ExtendedJson) {
    this.text = toEscapedJson(value, form);
  }
}

export function jsonOf(value: unknown): string {
  if (value instanceof Data) return value.text;
  if (typeof value === "number" && Number.isFinite(value)) return String(value);
  if (Array.isArray(value)) return `[${value.map(jsonOf).join(",")}]`;
  if (!isDocument(value)) return toJson(value, "relaxed");
  const members = entriesOf(value).map(([name, each]) => `${JSON.stringify(name)}:${jsonOf(each)}`);
  return `{${members.join(",")}}`;
}

export function json(value: unknown, status = 200): Reply {
  return { status, body: jsonOf(value) };
}

export const NO_CONTENT: Reply = {};

export function committed(version: number): Reply {
  return { body: jsonOf({ version }), version, isCommit: true };
}

export const ERROR: Schema = {
  title: "Error",
  ...output({
    error: output({
      code: described(TEXT, "A stable error code; docs/errors.md lists the codes."),
      message: TEXT,
      outcome: described(choice("none", "applied", "unknown"), "Whether a write took effect."),
      retryable: described(FLAG, "Whether the same request may succeed later."),
      details: OBJECT,
    }),
  }),
};

export function errorMembers(error: KvsError): object {
  const { code, outcome, retryable, details } = error;
  return { code, message: withoutCode(error), outcome, retryable, details: withoutData(details) };
}

export function failure(error: KvsError): Reply {
  const reply = json({ error: errorMembers(error) }, statusOf(error));
  if (!error.retryable || (reply.status !== 429 && reply.status !== 503)) return reply;
  const seconds = Math.max(1, Math.ceil((retryAfterMsOf(error) ?? 0) / 1000));
  return { ...reply, headers: { "retry-after": String(seconds) } };
}

export function responseOf(reply: Reply): HttpResponse {
  const { status, body, stream, headers: own } = reply;
  const tag = tagOf(reply);
  const headers = new Map<string, string>();
  headers.set("cache-control", "no-store").set("x-content-type-options", "nosniff");
  if (tag !== undefined) headers.set("etag", `"${tag}"`);
  if (own !== undefined) for (const [name, value] of Object.entries(own)) headers.set(name, value);
  if (stream !== undefined) return { status: 200, headers, stream };
  if (body === undefined) return { status: status ?? 204, headers };
  headers.set("content-type", "application/json");
  const bytes = typeof body === "string" ? encodeUtf8(`${body}\n`) : body;
  return { status: status ?? 200, headers, body: bytes, onSent: reply.onSent };
}
