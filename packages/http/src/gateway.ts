/**
 * The path of a request through the API:
 *
 *   route ─▶ login and limits ─▶ is it for another node? ─▶ input ─▶ database, transaction, idempotency key ─▶ `Route.run`
 *
 * A caller without a login learns nothing, not even whether a route exists, beyond what the OpenAPI document says.
 */
import {
  AssertionFailure,
  type Environment,
  type HttpRequest,
  type HttpResponse,
  KvsError,
  type Outcome,
  TurnBudget,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import {
  DEFAULT_DATABASE,
  type DatabaseExecutor,
  type HttpExchange,
  type HttpGateway,
  protocolError,
} from "@kvs/protocol/internal";
import { type Asked, Call, type Services } from "./call.ts";
import { withAskedClaims } from "./claims.ts";
import { EventStreams, refusalAsStream } from "./event-streams.ts";
import { Cursors, cursorGone } from "./cursors.ts";
import { Condition, unmetCondition } from "./entity-tags.ts";
import { badRequest, httpError } from "./errors.ts";
import { nodeOf } from "./holdings.ts";
import { writeOnce } from "./idempotency.ts";
import { openApiDocument } from "./open-api.ts";
import { type Reply, committed, failure, responseOf } from "./reply.ts";
import { BODY_LIMIT, BodyReader, type Members, readQuery } from "./request-input.ts";
import type { CompleteRoute, Route } from "./route.ts";
import { Router } from "./router.ts";
import { ROUTES } from "./routes/routes.ts";
import { Transactions, transactionGone } from "./transactions.ts";
import { Turns } from "./turns.ts";

/**
 * Makes the HTTP API for a server. docs/http.md describes it.
 *
 * @example
 * ```ts
 * await Server.start(environment, { databases, httpGateway: () => createHttpGateway(environment) });
 * ```
 */
export function createHttpGateway(environment: Environment): HttpGateway {
  return new Gateway(environment);
}

/** The server has already refused every page that is not allowed. Credentials that a browser remembers are not allowed. */
const PREFLIGHT: Reply = {
  headers: {
    "access-control-allow-methods": "GET, PUT, POST, PATCH, DELETE",
    "access-control-allow-headers":
      "Authorization, Content-Type, Idempotency-Key, If-Match, If-None-Match, Last-Event-ID, Traceparent, Tracestate, X-Requested-With",
    "access-control-max-age": "600",
  },
};

const NO_DATABASE: DatabaseExecutor = { execute: failWithoutDatabase, begin: failWithoutDatabase };

function failWithoutDatabase(): never {
  throw new AssertionFailure("a route that opens no database makes no request");
}

/** A request whose route is known. */
interface Routed {
  readonly route: CompleteRoute;
  readonly parameters: ReadonlyMap<string, string>;
  readonly query: Members;
}

class Gateway implements HttpGateway {
  readonly bodyLimit = BODY_LIMIT;
  readonly #services: Services;
  readonly #bodies: BodyReader;
  readonly #router = new Router(ROUTES);
  #document: object | undefined;

  constructor(environment: Environment) {
    this.#bodies = new BodyReader(TurnBudget.of(environment.clock));
    this.#services = {
      environment,
      cursors: new Cursors(environment),
      transactions: new Transactions(environment.random),
      streams: new EventStreams(),
      turns: new Turns(),
    };
  }

  async answer(exchange: HttpExchange): Promise<HttpResponse> {
    const { request } = exchange;
    if (request.method === "OPTIONS") return responseOf(PREFLIGHT);
    if (request.path === "/v1/openapi.json" && methodOf(request) === "GET") {
      const servers = [{ url: request.proxy?.prefix || "/" }];
      const document = { ...(this.#document ??= openApiDocument()), servers };
      return responseOf({ body: JSON.stringify(document) });
    }
    try {
      const routed = this.#route(request);
      if ("route" in routed) return exposed(request, await this.#serve(exchange, routed));
      await exchange.begin("work", "unknown");
      return exposed(request, responseOf(routed));
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return this.refuse(request, error);
    }
  }

  refuse(request: HttpRequest, error: KvsError): HttpResponse {
    const reply = refusalAsStream(request, error) ?? failure(error);
    if (reply.status !== 401) return exposed(request, responseOf(reply));
    // A browser would ask its user for a password, remember it, and send it on behalf of other pages.
    const basic = request.headers.has("accept-language")
      ? ""
      : 'Basic realm="KVS", charset="UTF-8", ';
    const headers = { "www-authenticate": `${basic}Bearer realm="KVS"` };
    return exposed(request, responseOf({ ...reply, headers }));
  }

  sweep(nowMs: number): void {
    this.#services.cursors.held.sweep(nowMs);
    this.#services.transactions.held.sweep(nowMs);
  }

  async close(): Promise<void> {
    const { streams, cursors, transactions } = this.#services;
    streams.close();
    await cursors.held.close();
    await transactions.held.close();
  }

  /** The route of a request, or the reply that refuses its URL. */
  #route(request: HttpRequest): Routed | Reply {
    try {
      const match = this.#router.match(request.path);
      if (match === undefined) {
        throw httpError("HTTP_NOT_FOUND", "route not found; /v1/openapi.json lists the routes");
      }
      const route = match.routes.get(methodOf(request));
      if (route !== undefined) {
        return {
          route,
          parameters: match.parameters,
          query: readQuery(request.query, route.query),
        };
      }
      const allow = [...match.routes.keys()].join(", ");
      return {
        ...failure(
          httpError("HTTP_BAD_METHOD", `method not allowed; this route supports ${allow}`),
        ),
        headers: { allow },
      };
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return failure(error);
    }
  }

  async #serve(exchange: HttpExchange, routed: Routed): Promise<HttpResponse> {
    const { route, parameters, query } = routed;
    const { request } = exchange;
    const isKeyed = route.isWrite && request.headers.has("idempotency-key");
    const held = transactionOf(routed) ?? parameters.get("cursor");
    const holder = otherHolder(exchange, held);
    // A commit or a release is free of the rates only where it neither stores a key nor asks another node.
    const isFree = !isKeyed && holder === undefined;
    const caller = await exchange.begin(kindOf(route, held, isFree), route.name);
    if (isKeyed) requireKeyAllowed(routed);
    // A commit with a key goes to the leader, who knows its outcome even if the node of the transaction is gone.
    const isBound = held !== undefined && !isKeyed;
    const elsewhere = isBound
      ? toHolder(exchange, holder, route)
      : (toNamed(exchange, query) ?? (route.needsLeader && toLeader(exchange)));
    if (elsewhere) return elsewhere;
    const body = await this.#bodies.read(request, route, exchange.shareOwner);
    const condition = Condition.of(request, route);
    const services = this.#services;
    const asked = {
      services,
      exchange,
      caller,
      routeName: route.name,
      parameters,
      query,
      body,
      condition,
    };
    try {
      return responseOf(await whileLoggedIn(route, asked, this.#run(route, asked, isKeyed)));
    } catch (error) {
      if (isBound) throw error;
      return afterRefusal(exchange, route, error);
    }
  }

  async #run(route: CompleteRoute, asked: Asked, isKeyed: boolean): Promise<Reply> {
    if (route.opensNoDatabase === true) return route.run(new Call(asked, NO_DATABASE));
    const opening = asked.caller.open(asked.parameters.get("database") ?? DEFAULT_DATABASE);
    const use = opening instanceof Promise ? await opening : opening;
    const { transactions } = this.#services;
    const id = transactionOf(asked);
    try {
      const database = withAskedClaims(use.executor, asked.query);
      if (isKeyed) return await this.#runOnce(route, asked, database);
      const within = id === undefined ? id : transactions.find(asked, id, outcomeIfGone(route));
      const reply = await route.run(new Call(asked, database, within));
      return route.isWrite ? reply : ifMet(asked.condition, reply);
    } finally {
      if (id !== undefined) transactions.forgetIfEnded(asked.caller, id);
      use.release();
    }
  }

  #runOnce(route: CompleteRoute, asked: Asked, database: DatabaseExecutor): Promise<Reply> {
    const id = asked.parameters.get("transaction");
    if (id === undefined) {
      const { clock } = this.#services.environment;
      const { deadlineMs } = asked.exchange;
      return writeOnce(asked, database, {
        begin: (retryOf) =>
          database.begin({ retryOf, timeLeftMs: deadlineMs - clock.monotonicMs() }),
        run: (transaction) => route.run(new Call(asked, database, transaction)),
      });
    }
    const find = async (): ReturnType<DatabaseExecutor["begin"]> =>
      this.#services.transactions.find(asked, id);
    return writeOnce(asked, database, {
      begin: (retryOf) => (retryOf === undefined ? find() : undefined),
      run: async () => committed(0),
    });
  }
}

const SHOWING_REQUESTS: ReadonlySet<string> = new Set(["modify", "getForUpdate", "increment"]);

/**
 * A request that has waited for a lock shows what the lock's holder has committed, in its answer or in an error such as
 * `DUPLICATE_KEY`. The guards check its rights again, but they do not notice that a token was logged out, or that a credential
 * has expired, during the wait.
 */
function whileLoggedIn(
  { requests, isWrite }: CompleteRoute,
  { caller }: Asked,
  replying: Promise<Reply>,
): Promise<Reply> {
  const requireLogin = (outcome: Outcome): void => {
    const { refusal } = caller;
    if (refusal === undefined) return;
    throw new KvsError(refusal.code, withoutCode(refusal), { outcome, details: refusal.details });
  };
  return replying.then(
    (reply) => {
      // The answers of other writes show no data, and their callers need to know that they took effect.
      if (requests.some((type) => SHOWING_REQUESTS.has(type)))
        requireLogin(isWrite ? "unknown" : "none");
      return reply;
    },
    (error: unknown) => {
      if (isKvsError(error)) requireLogin(error.outcome);
      throw error;
    },
  );
}

/** The answer of a read under its condition: RFC 9110, 13.2.2. */
function ifMet(condition: Condition | undefined, reply: Reply): Reply {
  const unmet = condition?.unmetBy(reply);
  if (unmet === "If-Match") throw unmetCondition(unmet);
  return unmet === undefined ? reply : { status: 304, version: reply.version, stamp: reply.stamp };
}

/** The network leaves the body out of what it answers to a HEAD. */
function methodOf({ method }: HttpRequest): string {
  return method === "HEAD" ? "GET" : method;
}

/** The leader's answer; `undefined` if this node leads, or knows no leader, which the database then says itself. */
function toLeader(exchange: HttpExchange): Promise<HttpResponse> | undefined {
  const leader = exchange.otherLeader;
  if (leader === undefined) return undefined;
  const message = `the leader ${leader} cannot be reached, or does not serve the HTTP API; try again`;
  return forward(exchange, leader, () => protocolError("NOT_LEADER", message));
}

/** The answer of the member that the parameter `node` names; `undefined` if that is this node, or none is named. */
function toNamed(exchange: HttpExchange, query: Members): Promise<HttpResponse> | undefined {
  const node = query["node"] as string | undefined;
  if (node === undefined || node === exchange.nodeName) return undefined;
  const message =
    "the requested node is unknown or cannot be reached over HTTP; /v1/cluster lists the members";
  return forward(exchange, node, () => httpError("HTTP_NOT_FOUND", message));
}

/** Forwards a request that has turned out to need the leader: the leader has changed just now, or a pipeline writes. */
function afterRefusal(
  exchange: HttpExchange,
  route: CompleteRoute,
  error: unknown,
): Promise<HttpResponse> {
  const isRefused = isKvsError(error, "NOT_LEADER") && error.outcome === "none";
  const forwarded = isRefused && route.isStream !== true ? toLeader(exchange) : undefined;
  if (forwarded === undefined) throw error;
  return forwarded;
}

function transactionOf({
  query,
  parameters,
}: Pick<Routed, "query" | "parameters">): string | undefined {
  return (query["transaction"] as string | undefined) ?? parameters.get("transaction");
}

/** The node that has a cursor or a transaction, unless that is this node. */
function otherHolder(exchange: HttpExchange, id: string | undefined): string | undefined {
  const node = id === undefined ? id : nodeOf(id);
  return node === undefined || node === exchange.nodeName ? undefined : node;
}

function kindOf(
  route: CompleteRoute,
  held: string | undefined,
  isFree: boolean,
): NonNullable<Route["kind"]> {
  if (held === undefined) return route.kind ?? "work";
  return (isFree ? route.kind : undefined) ?? "step";
}

/** An earlier copy of a commit may be what has ended its transaction. */
function outcomeIfGone({ requests }: CompleteRoute): Outcome {
  return requests[0] === "commit" ? "unknown" : "none";
}

function toHolder(
  exchange: HttpExchange,
  holder: string | undefined,
  route: CompleteRoute,
): Promise<HttpResponse> | undefined {
  if (holder === undefined) return undefined;
  const isOfCursor = route.path.startsWith("/cursors");
  return forward(
    exchange,
    holder,
    isOfCursor ? cursorGone : () => transactionGone(outcomeIfGone(route)),
  );
}

async function forward(
  exchange: HttpExchange,
  node: string,
  unreached: () => Error,
): Promise<HttpResponse> {
  const response = await exchange.forward(node);
  if (response === undefined) throw unreached();
  return response;
}

/** Lets an allowed page read the headers of an answer. */
function exposed(request: HttpRequest, response: HttpResponse): HttpResponse {
  if (!request.headers.has("origin")) return response;
  const names = "ETag, Kvs-Expires-At-Ms, Location, Retry-After";
  return {
    ...response,
    headers: new Map(response.headers).set("access-control-expose-headers", names),
  };
}

function requireKeyAllowed({ route, query }: Routed): void {
  if (route.takesIdempotencyKey && query["transaction"] === undefined) return;
  throw badRequest(
    "Idempotency-Key is supported only for commits, and for key or document writes outside a transaction; " +
      "send this request without the header",
  );
}
