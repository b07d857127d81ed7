import type { DocumentObject } from "@kvs/codec";
import { type CompressionMethod, describeOlderNodes } from "@kvs/env/internal";
import * as z from "zod/mini";
import type { SiteState } from "./cluster-status.ts";
import { HELLO_BYTES_MAX, PROTOCOL_VERSION } from "../base/limits.ts";
import { MessageSchema, countSchema, objectSchema } from "./message.ts";
import { checkDatabaseName } from "../base/names.ts";
import type { Principal } from "../base/principal.ts";
import { protocolError } from "../base/protocol-error.ts";

/** The document of a HELLO, a client's first message. Members that are unknown are ignored. */
export interface Hello {
  /** Versions of the protocol that the client speaks. */
  readonly versions: readonly number[];
  readonly database: string;
  /** Name and version of the client's software, for logs. */
  readonly client: string;
  /** The client's release of KVS, such as "0.3.0". Other clients may omit it. */
  readonly release?: string | undefined;
  /** Whether the client wants notes of the data's version with its answers. Default: false. */
  readonly takesNotes?: boolean;
  /** Whether the client repeats what is refused with `RATE_LIMITED` in order, under the same ids. Default: false. */
  readonly repeatsInOrder?: boolean;
  /** Whether the client decides which of its requests are traced. Default: false. */
  readonly isTraced?: boolean;
  /** The methods of compression that the client knows, 16 at most. Default: none. */
  readonly compression?: readonly string[];
  /** Ids of this client's earlier connections to the server that are dead, 16 at most. Default: none. */
  readonly replaces?: readonly string[];
  /** Ids of connections that may be dead. The answer lists those that the server has paused. Default: none. */
  readonly suspects?: readonly string[];
  /** Absent: the client is anonymous, or its certificate says who it is. */
  readonly credentials?: Credentials | undefined;
}

/** How a client proves who it is. docs/formats/wire.md has the steps of each method. */
export interface Credentials {
  /** `password`, `proof`, `key`, `jwt` or `token`. Later versions may know more. */
  readonly method: string;
  /** A message of SCRAM, an API key or a JWT. */
  readonly text: string;
  /** With `password`: a token of an earlier welcome, which spares the proof while it is valid. */
  readonly token?: string | undefined;
  /** With `proof`: whether the connection is private enough for a token. */
  readonly takesToken?: boolean | undefined;
  /** With `password`: creates this user as the first administrator. */
  readonly setup?: Setup | undefined;
}

/** The one-time code of a server without accounts, and a `ScramVerifier` with its bytes in base64. */
export interface Setup {
  readonly code: string;
  readonly salt: string;
  readonly iterations: number;
  readonly storedKey: string;
  readonly serverKey: string;
}

/** The identity under which a server has authenticated a client. */
export interface Identity extends Pick<Principal, "type" | "name" | "method"> {
  /** The roles that the client had when it logged in. */
  readonly roles: readonly string[];
}

/** What a welcome says about a login. */
export interface Login extends Identity {
  /** The last message of SCRAM. */
  readonly signature?: string | undefined;
  /** Stands for the password on every node, for a while. */
  readonly token?: string | undefined;
  /** How long the token or the JWT lasts. */
  readonly expiresInMs?: number | undefined;
}

/** The document of the server's response to HELLO. */
export interface Welcome extends SiteState {
  /** The version that both will speak. */
  readonly version: number;
  /** Name of the node. */
  readonly nodeId: string;
  /** The server's release of KVS, such as "0.3.0". Clients refuse a server that omits it. */
  readonly release?: string | undefined;
  /** Whether the database supports sessions, so that writes may be sent again. Default: false. */
  readonly hasSessions?: boolean;
  /** The leader's host and port, if another node leads, so that this one would refuse a session. */
  readonly leaderAddress?: string | undefined;
  /** Whether the server reads notes of which requests are traced. Default: false. */
  readonly takesTraces?: boolean;
  /** Whether the server knows AT_COMMIT, and the count of writes in a COMMIT. Clients of release 0.3.0 require it. */
  readonly takesAtCommit?: boolean;
  /** Present if the server takes BEGIN_AHEAD. The id of such a transaction is this text and its serial. */
  readonly transactionPrefix?: string | undefined;
  /** The server's id for this connection. Any client that knows it can end the connection in a later HELLO. */
  readonly connectionId?: string;
  /** The `suspects` that are alive: their requests wait until the server has capacity. */
  readonly held?: readonly string[];
  /** The method with which both sides compress from the next frame on. Absent: neither does. */
  readonly compression?: CompressionMethod | undefined;
  /** SCRAM's challenge. The connection is not open yet: the client sends another HELLO, with its proof. */
  readonly challenge?: string | undefined;
  /** Whether the database is a tenant that has moved here, so that its clients knew another store. */
  readonly hasMovedIn?: boolean | undefined;
  /** With `isStandby`: host and port of the standby's nodes, 16 at most. */
  readonly standbyNodes?: readonly string[] | undefined;
  /** Absent if the client is anonymous to the server. */
  readonly login?: Login | undefined;
}

/** The document of a HELLO. */
export function helloDocument(hello: Hello): DocumentObject {
  const { versions, database, client, takesNotes = false, replaces = [], suspects = [] } = hello;
  return {
    versions,
    database,
    client,
    ...(hello.release === undefined ? {} : { release: hello.release }),
    credentials: hello.credentials === undefined ? null : definedMembers(hello.credentials),
    ...(takesNotes ? { takesNotes } : {}),
    ...(hello.repeatsInOrder === true ? { repeatsInOrder: true } : {}),
    ...(hello.isTraced === true ? { isTraced: true } : {}),
    ...(hello.compression === undefined ? {} : { compression: hello.compression }),
    ...(replaces.length > 0 ? { replaces } : {}),
    ...(suspects.length > 0 ? { suspects } : {}),
  };
}

/** The document of the answer. */
export function welcomeDocument(welcome: Welcome): DocumentObject {
  const { version, nodeId, hasSessions = false, connectionId, held = [] } = welcome;
  return {
    version,
    nodeId,
    ...(welcome.release === undefined ? {} : { release: welcome.release }),
    ...(hasSessions ? { hasSessions } : {}),
    ...(welcome.leaderAddress === undefined ? {} : { leaderAddress: welcome.leaderAddress }),
    ...(welcome.takesTraces === true ? { takesTraces: true } : {}),
    ...transactionsDocument(welcome),
    ...(connectionId === undefined ? {} : { connectionId }),
    ...(held.length > 0 ? { held } : {}),
    ...(welcome.compression === undefined ? {} : { compression: welcome.compression }),
    ...siteDocument(welcome),
    ...(welcome.challenge === undefined ? {} : { challenge: welcome.challenge }),
    ...(welcome.login === undefined ? {} : { login: definedMembers(welcome.login) }),
  };
}

function transactionsDocument({ takesAtCommit, transactionPrefix }: Welcome): DocumentObject {
  return {
    ...(takesAtCommit === true && { takesAtCommit }),
    ...(transactionPrefix !== undefined && { transactionPrefix }),
  };
}

function siteDocument(welcome: Welcome): DocumentObject {
  const { isStandby, standbyNodes = [], timelineStart, isStandalone, clusterId = 0 } = welcome;
  return {
    ...(clusterId === 0 ? {} : { clusterId }),
    ...(welcome.storeId === undefined ? {} : { storeId: welcome.storeId }),
    ...(welcome.hasMovedIn === true ? { hasMovedIn: true } : {}),
    ...(isStandalone === true ? { isStandalone } : {}),
    ...(isStandby === true ? { isStandby, standbyNodes: standbyNodes.slice(0, IDS_MAX) } : {}),
    ...(timelineStart === undefined ? {} : { timelineStart }),
  };
}

function definedMembers(message: Credentials | Login): DocumentObject {
  return Object.fromEntries(Object.entries(message).filter(([, value]) => value !== undefined));
}

/** Characters of a client's name that are kept. */
const CLIENT_NAME_MAX = 128;
/** The most connection ids in each list of a handshake. */
const IDS_MAX = 16;
const HANDSHAKE = { maxBytes: HELLO_BYTES_MAX, code: "PROTOCOL_HANDSHAKE" } as const;

/** Treats an unexpected value as absent, since a later version may send one. */
function ifKnown<T>(schema: z.ZodMiniType<T>): z.ZodMiniOptional<z.ZodMiniType<T | undefined>> {
  return z.optional(z.catch(z.optional(schema), undefined));
}

/** A list of connection ids, or of other names. Unexpected values are ignored here too. */
function idsSchema(): z.ZodMiniOptional<z.ZodMiniType<string[] | undefined>> {
  return z.optional(
    z.pipe(
      z.unknown(),
      z.transform((value): string[] | undefined => {
        const texts = Array.isArray(value) ? value.filter((id) => typeof id === "string") : [];
        return texts.length === 0 ? undefined : texts.slice(0, IDS_MAX);
      }),
    ),
  );
}

function credentialsSchema(): z.ZodMiniType<Credentials> {
  return objectSchema<Credentials>({
    method: z.string(),
    text: z.string(),
    token: z.optional(z.string()),
    takesToken: z.optional(z.boolean()),
    setup: z.optional(
      objectSchema<Setup>({
        code: z.string(),
        salt: z.string(),
        iterations: countSchema(),
        storedKey: z.string(),
        serverKey: z.string(),
      }),
    ),
  });
}

/** Never taken for absent, and never described: the value may be a secret. */
const MALFORMED_CREDENTIALS: Credentials = { method: "malformed", text: "" };

function loginSchema(): z.ZodMiniType<Login> {
  return objectSchema<Login>({
    // Later versions may know more of both, which are only shown.
    type: z.custom<Login["type"]>((value) => typeof value === "string"),
    method: z.custom<Login["method"]>((value) => typeof value === "string"),
    name: z.string(),
    roles: z.array(z.string()),
    signature: z.optional(z.string()),
    token: z.optional(z.string()),
    expiresInMs: z.optional(countSchema()),
  });
}

const HELLO = new MessageSchema<Hello>("a HELLO", HANDSHAKE, () => ({
  versions: z.pipe(
    z.array(z.unknown()),
    z.transform((versions) => versions.filter((version) => typeof version === "number")),
  ),
  database: z.string(),
  client: z.pipe(
    z.string(),
    z.transform((name) => name.slice(0, CLIENT_NAME_MAX)),
  ),
  release: ifKnown(z.string()),
  takesNotes: ifKnown(z.literal(true)),
  repeatsInOrder: ifKnown(z.literal(true)),
  isTraced: ifKnown(z.literal(true)),
  compression: idsSchema(),
  replaces: idsSchema(),
  suspects: idsSchema(),
  credentials: z.optional(
    z.pipe(
      z.catch(z.nullish(credentialsSchema()), MALFORMED_CREDENTIALS),
      z.transform((credentials) => credentials ?? undefined),
    ),
  ),
}));

const WELCOME = new MessageSchema<Welcome>("the response to HELLO", HANDSHAKE, () => ({
  version: z.number(),
  nodeId: z.string(),
  release: ifKnown(z.string()),
  hasSessions: ifKnown(z.literal(true)),
  takesTraces: ifKnown(z.literal(true)),
  takesAtCommit: ifKnown(z.literal(true)),
  transactionPrefix: ifKnown(z.string()),
  connectionId: ifKnown(z.string()),
  held: idsSchema(),
  compression: ifKnown(z.enum(["fast", "zstd"])),
  isStandby: ifKnown(z.literal(true)),
  isStandalone: ifKnown(z.literal(true)),
  hasMovedIn: ifKnown(z.literal(true)),
  storeId: ifKnown(z.string()),
  clusterId: ifKnown(countSchema()),
  leaderAddress: ifKnown(z.string()),
  standbyNodes: idsSchema(),
  timelineStart: ifKnown(countSchema()),
  challenge: z.optional(z.string()),
  login: z.optional(loginSchema()),
}));

/**
 * Reads the document of a HELLO.
 *
 * @throws {KvsError} `PROTOCOL_HANDSHAKE` if it is malformed; `BAD_DATABASE_NAME`; `CODEC_…`.
 */
export function readHello(bytes: Uint8Array): Hello {
  const hello = HELLO.read(bytes);
  checkDatabaseName(hello.database);
  return hello;
}

/**
 * Reads the document of the answer to a HELLO.
 *
 * @throws {KvsError} `PROTOCOL_HANDSHAKE` if it is malformed; `PROTOCOL_VERSION` if the server chose a version that
 *   this side does not speak; `CODEC_…`.
 */
export function readWelcome(bytes: Uint8Array): Welcome {
  const welcome = WELCOME.read(bytes);
  if (welcome.version !== PROTOCOL_VERSION) throw noCommonVersion([welcome.version]);
  return welcome;
}

/**
 * Checks the welcome that opens a connection. An older server would ignore parts of some requests.
 *
 * @throws {KvsError} `PROTOCOL_VERSION` if the server runs a release before 0.3.0.
 */
export function checkServerRelease({ release }: Welcome, address: string): void {
  if (release !== undefined) return;
  throw protocolError("PROTOCOL_VERSION", describeOlderNodes(address), { details: { address } });
}

/**
 * The version to speak with a client.
 *
 * @throws {KvsError} `PROTOCOL_VERSION` if there is none in common.
 */
export function chooseVersion(hello: Hello): number {
  if (hello.versions.includes(PROTOCOL_VERSION)) return PROTOCOL_VERSION;
  throw noCommonVersion(hello.versions);
}

function noCommonVersion(theirs: readonly number[]): Error {
  const list = theirs.slice(0, 8).join(", ");
  return protocolError(
    "PROTOCOL_VERSION",
    `incompatible protocol versions: this side supports ${PROTOCOL_VERSION}, and the peer supports ${list}; ` +
      "upgrade the older side",
    { details: { version: PROTOCOL_VERSION, theirs: list } },
  );
}
