import { decodeBase64, decodeUtf8, isUtf8 } from "@kvs/codec/internal";
import { type HttpRequest, type KvsError, isKvsError } from "@kvs/env";
import { type Principal, protocolError } from "@kvs/protocol/internal";
import { plainAddress } from "../base/networks.ts";
import { hasProxyHeader } from "../base/proxy-headers.ts";
import { HTTP_TOKEN_PREFIX } from "./http-tokens.ts";
import { NOBODY, type Origin } from "./login-log.ts";
import { type Logins } from "./logins.ts";

/** What the routes show that not everybody may see. */
export type HttpOperation = "health" | "metrics" | "cluster";

/** Decides who sees what over HTTP. */
export class HttpLogin {
  readonly #logins: Logins;
  readonly #authorise: (principal: Principal, operation: HttpOperation) => boolean;

  constructor(
    logins: Logins,
    authorise: (principal: Principal, operation: HttpOperation) => boolean,
  ) {
    this.#logins = logins;
    this.#authorise = authorise;
  }

  /**
   * @returns `undefined` if the request is allowed; else why not: `UNAUTHENTICATED`, `FORBIDDEN`, `RATE_LIMITED`,
   *   `OVERLOADED`.
   */
  async refusalOf(request: HttpRequest, operation: HttpOperation): Promise<KvsError | undefined> {
    const logins = this.#logins;
    if (operation !== "cluster" && logins.isBehind) {
      await logins.catchUpBriefly();
      // A node that knows of no accounts goes on answering: its cluster may have none, and no leader either.
      if (logins.isBehind && logins.hasAccounts) return operation === "health" ? PROBE : BEHIND;
    }
    return this.#judge(request, operation);
  }

  async #judge(request: HttpRequest, operation: HttpOperation): Promise<KvsError | undefined> {
    const logins = this.#logins;
    const { identity, remote } = request;
    const header = request.headers.get("authorization");
    // A proxy in front of a server without accounts may pass on a header of its own.
    if (!logins.isNeeded && (header === undefined || !logins.hasAccounts)) return undefined;
    // Nodes find each other by this route, and without TLS they cannot prove who they are.
    const mayBeNode = !request.isEncrypted && !hasProxyHeader(request.headers);
    if (operation === "cluster" && mayBeNode) return undefined;
    // Probes of health come every few seconds, and are no failed logins.
    if (operation === "health" && header === undefined && identity === undefined) return PROBE;
    const address = plainAddress(remote.host);
    const details = { operation };
    const origin: Origin = { connection: 0, address, identity, action: "http", details };
    return this.#decide(origin, header, operation);
  }

  async #decide(
    origin: Origin,
    header: string | undefined,
    operation: HttpOperation,
  ): Promise<KvsError | undefined> {
    const logins = this.#logins;
    try {
      const principal = await principalOfHeader(logins, origin, header);
      // A witness has no accounts, so that a monitor needs a node's certificate there, or a JWT.
      const isAtWitness = principal.type === "node" && logins.isWitness;
      const isAllowed = isAtWitness || this.#authorise(principal, operation);
      logins.log.accepted(origin, principal, isAllowed ? "ok" : "FORBIDDEN");
      if (isAllowed) return undefined;
      return protocolError("FORBIDDEN", `/${operation} requires a role such as "monitor"`);
    } catch (error) {
      if (isKvsError(error)) return error;
      throw error;
    }
  }
}

/**
 * Checks the header `Authorization`, or without one the certificate.
 *
 * @param isLogout As for `Logins.withHttpToken`.
 * @throws {KvsError} as the methods of `Logins`.
 */
export async function principalOfHeader(
  logins: Logins,
  origin: Origin,
  header: string | undefined,
  isLogout = false,
): Promise<Principal> {
  if (header === undefined || mayBeOfProxy(logins, header))
    return logins.withoutCredentials(origin);
  const bearer = bearerOf(header);
  const isToken = bearer?.startsWith(HTTP_TOKEN_PREFIX) === true;
  if (bearer !== undefined && !isOfKvs(bearer)) return logins.withJwt(origin, bearer);
  const refuse = (message: string): KvsError =>
    logins.log.refused(origin, NOBODY, protocolError("UNAUTHENTICATED", message));
  if (logins.isWitness) {
    throw refuse("a witness stores no accounts; authenticate with a JWT or a node certificate");
  }
  if (isToken) return logins.withHttpToken(origin, bearer, isLogout);
  if (bearer !== undefined) return logins.withKey(origin, bearer);
  const basic = basicOf(header);
  if (basic === undefined)
    throw refuse(
      "the Authorization header must use the Bearer scheme, or the Basic scheme with UTF-8 credentials",
    );
  return logins.withPassword(origin, userNameOf(logins, basic.user), basic.password);
}

/** A colon ends the name in the scheme Basic, so `%3A` stands for one, unless a user has that very name. */
function userNameOf(logins: Logins, given: string): string {
  const unescaped = given.replaceAll("%3A", ":");
  return unescaped === given || logins.hasUser(given) ? given : unescaped;
}

/** A proxy in front of a server without accounts may pass on a password or a token of its own. */
function mayBeOfProxy(logins: Logins, header: string): boolean {
  if (logins.isNeeded || logins.hasAccounts) return false;
  const bearer = bearerOf(header);
  return bearer === undefined || !(isOfKvs(bearer) || logins.acceptsJwts);
}

function bearerOf(header: string): string | undefined {
  return /^bearer +(\S+)$/i.exec(header)?.[1];
}

/** Whether it has the form of an API key, or of a token from `/v1/login`. */
function isOfKvs(bearer: string): boolean {
  return bearer.startsWith("kvs_") || bearer.startsWith(HTTP_TOKEN_PREFIX);
}

/** What a header `Authorization` of the scheme Basic holds; `undefined` for any other. */
export function basicOf(
  header = "",
): { readonly user: string; readonly password: string } | undefined {
  const pair = textOf(/^basic +(\S+)$/i.exec(header)?.[1] ?? "");
  const colon = pair.indexOf(":");
  return colon === -1 ? undefined : { user: pair.slice(0, colon), password: pair.slice(colon + 1) };
}

/** Empty unless it is UTF-8 in base64. */
function textOf(base64: string): string {
  const bytes = decodeBase64(base64);
  return bytes !== undefined && isUtf8(bytes) ? decodeUtf8(bytes) : "";
}

const PROBE: KvsError = protocolError("FORBIDDEN", "health details require a login");
const BEHIND: KvsError = protocolError(
  "OVERLOADED",
  "this node is still loading the cluster's accounts; try again later",
);
