/**
 * A route gives one request of the table in `@kvs/protocol` a URL. What that table says of the request is not said again: whether
 * the leader answers it, whether it takes a transaction, an idempotency key or a consistency, and which access it needs.
 */
import { type HttpExchange, REQUEST_FORMATS, type RequestType } from "@kvs/protocol/internal";
import type { Call } from "./call.ts";
import type { Reply } from "./reply.ts";
import { type Fields, type Schema, TEXT, choice, described } from "./schema.ts";

export type Method = "GET" | "PUT" | "POST" | "PATCH" | "DELETE";

export interface Route {
  /** Its `operationId`, and its label in metrics. */
  readonly name: string;
  /** The method, and the path after `/v1`, such as `GET /users/{user}`. */
  readonly at: `${Method} /${string}`;
  readonly summary: string;
  /** The requests that it makes. The first is the one that it is there for. */
  readonly requests: readonly RequestType[];
  readonly query?: Fields;
  /** A body whose schema requires no member may be left out. */
  readonly body?: Schema;
  /** By status. `undefined` is an answer without a body. */
  readonly answers: Readonly<Record<number, Schema | undefined>>;
  /** Whether it answers with an `ETag`, and takes `If-Match` and `If-None-Match`. */
  readonly hasVersion?: true;
  /** Whether it takes no part in transactions, although the scope of its request allows that. */
  readonly isAlone?: true;
  /** Whether the leader answers it, although it writes nothing. */
  readonly isOfLeader?: true;
  /** Whether it is about one node, which the parameter `node` may name. */
  readonly takesNode?: true;
  /** Whether it makes no request, and so also serves the accounts of a suspended or moved tenant. */
  readonly opensNoDatabase?: true;
  /** Whether it answers with server-sent events. */
  readonly isStream?: true;
  /** As which kind of command it is limited. Default: `step` within a cursor or a transaction, and otherwise `work`. */
  readonly kind?: Parameters<HttpExchange["begin"]>[0];
  run(this: void, call: Call): Promise<Reply>;
}

/** A route, with what follows from the row of its request. */
export interface CompleteRoute extends Route {
  readonly method: Method;
  readonly path: string;
  readonly isWrite: boolean;
  readonly needsLeader: boolean;
  readonly takesIdempotencyKey: boolean;
  /** With the parameters that routes of its kind share. */
  readonly query: Fields;
}

const FORMAT = described(
  choice("relaxed", "canonical"),
  "The Extended JSON format of the response. Default: relaxed.",
);
const TRANSACTION = described(TEXT, "The id of the transaction in which to run this request.");
const NODE = described(
  TEXT,
  "The name of the member to send the request to. Default: the node that receives it.",
);
export const CONSISTENCY: Fields = {
  consistency: described(
    choice("linearizable", "bounded", "local"),
    "How fresh the data must be. Default: linearizable.",
  ),
  maxStalenessMs: {
    type: "integer",
    minimum: 1,
    description: "The maximum staleness with bounded consistency. Default: 5000.",
  },
};
const AT = described(
  TEXT,
  "Reads the data as of a past version, or a time such as 2026-03-01T12:00:00Z.",
);

export const AS: Fields = {
  as: described(
    TEXT,
    'Applies document rules as if the caller had these claims, given as JSON: {"sub":"ada"}.',
  ),
};

function ruleFields(request: RequestType | undefined): Fields {
  const row = request && REQUEST_FORMATS[request];
  return row?.scope === "data" && row.underRules !== undefined ? AS : {};
}

/** Requests that wait for commits have no past. */
function readFields(request: string): Fields {
  return /^(?:watch|watchAll|tail|live)$/.test(request) ? CONSISTENCY : { ...CONSISTENCY, at: AT };
}

export function completeRoute(route: Route): CompleteRoute {
  const [method, path] = route.at.split(" ") as [Method, string];
  const [request] = route.requests;
  const row = request && REQUEST_FORMATS[request];
  const isWrite = row?.kind.isWrite === true;
  const isOfData = row?.scope === "data" && route.isAlone !== true;
  const query = {
    ...route.query,
    ...(isOfData && { transaction: TRANSACTION }),
    ...(isOfData && !isWrite && readFields(request!)),
    ...ruleFields(request),
    ...(route.takesNode && { node: NODE }),
    format: FORMAT,
  };
  const needsLeader = isWrite || route.isOfLeader === true;
  const takesIdempotencyKey = (isOfData && isWrite) || request === "commit";
  return { ...route, method, path, isWrite, needsLeader, takesIdempotencyKey, query };
}

export const DATABASE = "/databases/{database}";
export const COLLECTION = "/databases/{database}/collections/{collection}";
