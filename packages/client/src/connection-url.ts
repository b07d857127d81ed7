import {
  DEFAULT_DATABASE,
  DEFAULT_PORT,
  WIRE_PATH,
  checkDatabaseName,
} from "@kvs/protocol/internal";
import { badUrl, missingUrlError, pathAsUrlError } from "./client-error.ts";

/** Where a client connects to. */
export interface ConnectionTarget {
  /** At least one; tried in this order. */
  readonly hosts: readonly HostAddress[];
  readonly database: string;
  /** Whether every connection uses TLS, also to nodes that the URL does not name. */
  readonly isEncrypted: boolean;
  readonly user?: string;
  readonly password?: string;
  /** Where the client runs. */
  readonly region?: string;
  readonly zone?: string;
}

export interface HostAddress {
  /** A host name or an IP address; IPv6 without brackets. */
  readonly host: string;
  readonly port: number;
  /** Present if the host is a reverse proxy: the path under which it serves the server, such as `/kvs`, or "". */
  readonly prefix?: string;
}

/** The most hosts in one URL: the size of the largest cluster. */
const HOSTS_MAX = 100;
const NO_MEANING = "it contains unsupported parts";

/**
 * Parses `kvs://[user[:password]@]host[:port][,host[:port]…][/database][?region=R&zone=Z&prefix=/P]`, or the same with `kvss://` for
 * TLS. The port is 5000 and the database `default` unless given; an IPv6 address is written in brackets. User, password and database
 * are percent-encoded.
 *
 * @throws {KvsError} `BAD_URL`, `BAD_DATABASE_NAME`.
 */
export function parseConnectionUrl(given: string): ConnectionTarget {
  const url = textOf(given);
  if (FOLDER.test(url)) throw pathAsUrlError(url);
  const match = /^(kvss?):\/\/(?:([^/?#]*)@)?([^/?#@]*)(?:\/([^/?#]*))?(?:\?([^?#@]*))?$/.exec(url);
  // Otherwise the part of a password before its slash would be shown as a host.
  if (match === null || match[4]?.includes("@") === true) throw badUrl(url, reasonFor(url));
  const [, scheme, login, authority = "", path = "", query = ""] = match;
  const names = authority.split(",");
  if (names.length > HOSTS_MAX) throw badUrl(url, `it has more than ${HOSTS_MAX} hosts`);
  const { prefix, ...location } = parseQuery(query, url);
  const hosts = names.map((name) => ({
    ...parseHost(name, url),
    ...(prefix !== undefined && { prefix }),
  }));
  const database = path === "" ? DEFAULT_DATABASE : parseDatabase(path, url);
  checkDatabaseName(database);
  const credentials = login === undefined ? {} : parseLogin(login, url);
  return { hosts, database, isEncrypted: scheme === "kvss", ...credentials, ...location };
}

type Query = Partial<Record<"region" | "zone" | "prefix", string>>;

function parseQuery(query: string, url: string): Query {
  const values: Query = {};
  for (const part of query === "" ? [] : query.split("&")) {
    if (part.startsWith("prefix=")) {
      values.prefix = parsePrefix(part.slice("prefix=".length), url);
      continue;
    }
    const [, name, value] = /^(region|zone)=([\w.-]*)$/.exec(part) ?? [];
    if (name === undefined)
      throw badUrl(
        url,
        `${NO_MEANING} (the only query parameters are region=NAME, zone=NAME and prefix=/PATH)`,
      );
    if (value !== "") values[name as "region" | "zone"] = value!;
  }
  return values;
}

/** `URLSearchParams` writes a slash as `%2F`. */
function parsePrefix(text: string, url: string): string {
  const path = text.replaceAll(/%2f/gi, "/");
  if (path !== "" && /^(?:\/\w[\w.~-]*)*\/?$/.test(path)) return path.replace(/\/$/, "");
  throw badUrl(url, "the proxy prefix must be a path such as /kvs, or / for none");
}

function parseDatabase(path: string, url: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    throw badUrl(url, "a % in the database name must be encoded as %25");
  }
}

function parseLogin(text: string, url: string): Pick<ConnectionTarget, "user" | "password"> {
  const colon = text.indexOf(":");
  if (text === "" || colon === 0) throw badUrl(url, "the user name is missing before the @");
  try {
    if (colon === -1) return { user: decodeURIComponent(text) };
    const user = decodeURIComponent(text.slice(0, colon));
    return { user, password: decodeURIComponent(text.slice(colon + 1)) };
  } catch {
    throw badUrl(url, "a % in the user name or password must be encoded as %25");
  }
}

/** The WebSocket URL of a host. */
export function wireUrl(address: HostAddress, isEncrypted: boolean = false): string {
  return `${isEncrypted ? "wss" : "ws"}://${describeHost(address)}${address.prefix ?? ""}${WIRE_PATH}`;
}

/** Formats an address as `host:port`. */
export function describeHost({ host, port }: HostAddress): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/** Parses a `host:port` that a server sent; `undefined` if it is malformed. */
export function parseAddress(text: string): HostAddress | undefined {
  const match = HOST.exec(text);
  const port = Number(match?.[2] ?? 0);
  if (match === null || port < 1 || port > 65_535) return undefined;
  return { host: withoutBrackets(match[1]!), port };
}

const HOST = /^(\[[0-9A-Fa-f:.]+\]|[^[\]:\s]+)(?::(\d{1,5}))?$/;

function withoutBrackets(name: string): string {
  return name.startsWith("[") ? name.slice(1, -1) : name;
}

function parseHost(text: string, url: string): HostAddress {
  const match = HOST.exec(text);
  if (match === null) throw badUrl(url, `"${text}" is not a valid host`);
  const [, name = "", digits] = match;
  const port = digits === undefined ? DEFAULT_PORT : Number(digits);
  if (port < 1 || port > 65_535) throw badUrl(url, `${digits} is not a valid port`);
  return { host: withoutBrackets(name), port };
}

/** Matches a file path or `:memory:`, neither of which names a server. */
const FOLDER = /^(?:[./~\\]|[A-Za-z]:[/\\]|:memory:$)/;

/** Returns a URL that was given as a string or a `URL` object. @throws {KvsError} `BAD_URL`. */
function textOf(given: unknown): string {
  if (typeof given === "string" && given !== "") return given;
  const isObject = typeof given === "object" && given !== null;
  const text = isObject && "href" in given ? given.href : undefined;
  if (typeof text === "string") return text;
  throw missingUrlError(given);
}

function reasonFor(url: string): string {
  if (!/^kvss?:\/\//.test(url)) return "it must start with kvs://, or kvss:// for TLS";
  if (/\/\/.*[/?#].*@/s.test(url))
    return "in the user name and password, / ? # must be encoded as %2F %3F %23";
  return NO_MEANING;
}
