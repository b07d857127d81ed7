/**
 * Rights as one table: protocol × credential × revocation × scope of the grant, and in each cell every way of ways.ts.
 *
 *   use each way ──▶ keep it open ──▶ revoke ──▶ commit new data ──▶ go on with what is open ──▶ use each way anew
 *
 * A caller keeps its right to write, and to read another collection, so that only the check of the one right can refuse it.
 */
import { hashesOf } from "@kvs/env/internal";
import {
  type AccountChange,
  type Grant,
  REQUEST_FORMATS,
  makeApiKey,
  parseApiKey,
} from "@kvs/protocol/internal";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { fixedSeeds } from "../../../../tools/toolchain/seeds.ts";
import {
  GUARDED,
  type Login,
  MARK,
  PASSWORD,
  type Ports,
  RightsWorld,
  jwtFor,
} from "./rights-world.ts";
import { type Callers, type Past, type Use, WAYS, WITHOUT_DATA, type Way } from "./ways.ts";

const world = new RightsWorld();
const PLACES = ["nothing", "collection", "database", "server"] as const;
const OPERATIONS = ["fetch", "find", "count", "distinct", "checkSchema", "watch"];

interface Scope {
  readonly grants: readonly Grant[];
  /** The database in which the role is held. Default: all. */
  readonly heldIn?: string;
  readonly covers: (typeof PLACES)[number];
}

function onCollections(grant: Omit<Grant, "access">): Grant[] {
  return GUARDED.map((collection) => ({ access: "read", collection, ...grant }));
}

const SCOPES: Readonly<Record<string, Scope>> = {
  collections: { grants: onCollections({ database: "app" }), covers: "collection" },
  "a database": { grants: [{ access: "read", database: "app" }], covers: "database" },
  "all databases": {
    grants: [
      { access: "read" },
      {
        access: "admin",
        operations: ["copy", "dump", "follow", "verify", "diagnostics", "repairNode"],
      },
    ],
    covers: "server",
  },
  "collections of all databases": { grants: onCollections({}), covers: "collection" },
  "a role held in a database": { grants: [{ access: "admin" }], heldIn: "app", covers: "database" },
  "single operations": { grants: onCollections({ operations: OPERATIONS }), covers: "collection" },
  "another database": { grants: [{ access: "admin" }], heldIn: "other", covers: "nothing" },
};

/** An account of one case. It holds the roles `kept`, `spare`, and one of its own name, which has the grants under test. */
interface Account {
  readonly name: string;
  readonly roles: readonly string[];
  readonly ports: Ports;
}

async function createUser({ name, roles }: Account): Promise<Login> {
  await world.change({
    action: "createUser",
    name,
    grant: roles,
    verifier: await world.verifier(PASSWORD),
  });
  return { user: name, password: PASSWORD };
}

const CREDENTIALS = {
  password: createUser,
  async certificate({ name, roles }: Account): Promise<Login> {
    await world.change({ action: "createUser", name, grant: roles });
    return { tls: await world.certificate(name) };
  },
  async "API key"({ name, roles }: Account): Promise<Login> {
    const apiKey = makeApiKey(world.environment.random);
    const { id, secret } = parseApiKey(apiKey)!;
    const key = { id, hash: hashesOf(world.environment).sha256(secret), expiresAtMs: undefined };
    await world.change({ action: "createKey", name, grant: roles, key });
    return { apiKey };
  },
  JWT: async ({ name, roles }: Account): Promise<Login> => ({ jwt: jwtFor(name, roles) }),
  async token(account: Account): Promise<Login> {
    const { token } = await account.ports.http(await createUser(account)).ask("POST /login");
    return { bearer: token! };
  },
};
type Credential = keyof typeof CREDENTIALS;

const PROTOCOLS: Readonly<Record<keyof Callers, readonly Credential[]>> = {
  native: ["password", "certificate", "API key", "JWT"],
  http: ["password", "certificate", "API key", "JWT", "token"],
  mongodb: ["password", "certificate"],
};

interface Revocation {
  readonly of: readonly Credential[];
  readonly takes: "nothing" | "right" | "login";
  readonly revoke: (account: Account, login: Login) => Promise<unknown>;
}

const USERS = ["password", "certificate", "token"] as const;

function changing(change: (account: Account) => Omit<AccountChange, "name">): Revocation["revoke"] {
  return (account) => world.change({ name: account.name, ...change(account) });
}

const REVOCATIONS: Readonly<Record<string, Revocation>> = {
  // The control: each way that is open goes on, so its refusal in another row is due to the revocation.
  "the loss of another role": {
    of: ["password"],
    takes: "nothing",
    revoke: changing(() => ({ action: "changeUser", revoke: ["spare"] })),
  },
  "the loss of a user's role": {
    of: USERS,
    takes: "right",
    revoke: changing(({ roles }) => ({ action: "changeUser", revoke: roles.slice(-1) })),
  },
  "the loss of a key's role": {
    of: ["API key"],
    takes: "right",
    revoke: changing(({ roles }) => ({ action: "changeKey", revoke: roles.slice(-1) })),
  },
  "a change of the role": {
    of: [...USERS, "API key", "JWT"],
    takes: "right",
    revoke: changing(() => ({
      action: "setRole",
      grants: [{ access: "read", collection: "other" }],
    })),
  },
  "disabling the user": {
    of: USERS,
    takes: "login",
    revoke: changing(() => ({ action: "changeUser", isDisabled: true })),
  },
  "removing the user": {
    of: USERS,
    takes: "login",
    revoke: changing(() => ({ action: "removeUser" })),
  },
  "a new password": {
    of: ["password", "token"],
    takes: "login",
    revoke: async ({ name }) =>
      world.change({ action: "changeUser", name, verifier: await world.verifier("another") }),
  },
  "removing the key": {
    of: ["API key"],
    takes: "login",
    revoke: changing(() => ({ action: "removeKey" })),
  },
  "a logout": {
    of: ["token"],
    takes: "login",
    revoke: ({ ports }, login) => ports.http(login).ask("POST /logout"),
  },
};

interface Cell {
  readonly protocol: keyof Callers;
  readonly credential: Credential;
  readonly revocation: string;
  readonly scope: string;
}

/** Each protocol meets each scope when a user loses a role. In the other rows the scopes take turns, and the deep run has all. */
function cellsOf(protocol: keyof Callers): Cell[] {
  const scopes = Object.keys(SCOPES);
  const granting = scopes.filter((scope) => SCOPES[scope]!.covers !== "nothing");
  const rows = Object.entries(REVOCATIONS).flatMap(([revocation, { of }]) =>
    PROTOCOLS[protocol]
      .filter((each) => of.includes(each))
      .map((credential) => ({ credential, revocation })),
  );
  return rows.flatMap(({ credential, revocation }, at) => {
    const turns = fixedSeeds(1).slice(0, granting.length);
    const isFull = credential === "password" && revocation === "the loss of a user's role";
    const own = isFull ? scopes : turns.map((turn) => granting[(at + turn + 1) % granting.length]!);
    return own.map((scope) => ({ protocol, credential, revocation, scope }));
  });
}

/** MongoDB's port gives `UnknownError` for a write that is refused after it may have taken effect. */
const FORBIDDEN = /^(?:FORBIDDEN|Unauthorized|UnknownError: .* needs read access)/;
/** A server ends the connections of a void login, and throttles the logins that follow. */
const LOGGED_OUT =
  /^(?:UNAUTHENTICATED|RATE_LIMITED|CONNECTION_LOST|AuthenticationFailed|MongoNetworkError|MongoPoolClearedError):|^Unauthorized: Command \w+ requires authentication/;

/** One use of a way. */
class Reading {
  readonly isOpen: boolean;
  readonly #answers: AsyncIterator<unknown>;

  constructor(result: ReturnType<Use<unknown>>) {
    this.isOpen = Symbol.asyncIterator in result;
    this.#answers =
      Symbol.asyncIterator in result
        ? result[Symbol.asyncIterator]()
        : { next: async () => ({ value: await result }) };
  }

  /** Reads until an answer has the mark, and says what came: `shown`, `masked`, `forbidden`, `logged out`, or another error. */
  async next(mark = MARK): Promise<string> {
    try {
      for (;;) {
        const { value, done } = await this.#answers.next();
        if (done === true) return "ended";
        if (hasMark(value, mark)) return "shown";
        if (!this.isOpen) return "masked";
      }
    } catch (error) {
      const { codeName, code, name, message } = error as Record<string, string | undefined>;
      const text = `${codeName ?? code ?? name}: ${message}`;
      if (hasMark([message, { ...(error as object) }], mark)) return `shown by ${text}`;
      return LOGGED_OUT.test(text) ? "logged out" : FORBIDDEN.test(text) ? "forbidden" : text;
    }
  }
}

function hasMark(value: unknown, mark: string): boolean {
  if (typeof value === "string") return value.includes(mark);
  if (value instanceof Uint8Array) return Buffer.from(value).includes(mark);
  return (
    typeof value === "object" &&
    value !== null &&
    Object.values(value).some((each) => hasMark(each, mark))
  );
}

/** What a way must give before the revocation, when it goes on afterwards, and when it is used anew. */
function expectedOf(way: Way, { scope, revocation }: Cell, isOpen: boolean): string[] {
  const { takes } = REVOCATIONS[revocation]!;
  const isGranted =
    PLACES.indexOf(SCOPES[scope]!.covers) >= PLACES.indexOf(way.place ?? "collection");
  const refused = way.isMasked ? "masked" : "forbidden";
  const before = isGranted ? "shown" : refused;
  const after = { nothing: before, right: refused, login: "logged out" }[takes];
  return isOpen && isGranted ? [before, after, after] : [before, after];
}

/** Commits the documents that the ways of a case write, and returns the moment before. */
async function prepare(): Promise<Past> {
  const { app } = world;
  const { version } = await app.kv.put("key4", MARK);
  const token = await app.watch().token();
  await app.transaction(async (tx) => {
    for (const _id of ["locked", "own"])
      await tx.collection("secret").replaceOne({ _id }, { text: MARK, version }, { upsert: true });
  });
  return { version, token };
}

function until(isReached: () => boolean): Promise<unknown> {
  return vi.waitUntil(isReached, { timeout: 120_000, interval: 2 });
}

async function runCell(cell: Cell, name: string): Promise<void> {
  const { grants, heldIn } = SCOPES[cell.scope]!;
  await using ports = await world.listen();
  await world.change({ action: "setRole", name, grants });
  const account = { name, roles: ["kept", "spare", heldIn ? `${name}@${heldIn}` : name], ports };
  const login = await CREDENTIALS[cell.credential](account);
  const caller = await ports[cell.protocol](login);
  const past = await prepare();
  const ways = Object.entries(WAYS).filter(([, way]) => way[cell.protocol] !== undefined);
  const use = (way: Way): Reading =>
    new Reading((way[cell.protocol] as Use<unknown>)(caller, past));

  const uses = [];
  for (const [title, way] of ways) {
    const reading = use(way);
    uses.push({ title, way, reading, seen: [await reading.next()] });
  }
  const open = uses.filter(({ reading, seen }) => reading.isOpen && seen[0] === "shown");
  // Streams may still deliver what was committed earlier, so those that wait look for a mark of their own.
  const fresh = `${MARK} after ${name}.`;
  const holder = await world.app.begin("read-committed");
  await holder.collection("secret").updateOne({ _id: "locked" }, { $set: { text: fresh } });
  const waiting = new Map(
    open.filter(({ way }) => way.waitsFor).map(({ reading }) => [reading, reading.next(fresh)]),
  );
  if (open.some(({ way }) => way.waitsFor === "lock"))
    await until(() => /^kvs_lock_waits 1$/m.test(ports.server.metrics()));

  // A change of the accounts is answered only after the write that waits for the holder.
  const { revision } = world.node.accounts;
  const revoking = REVOCATIONS[cell.revocation]!.revoke(account, login);
  await Promise.race([revoking, until(() => world.node.accounts.revision !== revision)]);
  for (const collection of ["secret", "log"])
    await holder.collection(collection).insert({ _id: name, text: fresh });
  await Promise.all([holder.commit(), revoking]);
  await Promise.all(
    open.map(async ({ reading, seen }) =>
      seen.push(await (waiting.get(reading) ?? reading.next())),
    ),
  );
  await Promise.all(uses.map(async ({ way, seen }) => seen.push(await use(way).next())));
  await world.app.collection("secret").delete(name);

  expect(Object.fromEntries(uses.map(({ title, seen }) => [title, seen.join(", ")]))).toEqual(
    Object.fromEntries(
      uses.map(({ title, way, reading }) => [
        title,
        expectedOf(way, cell, reading.isOpen).join(", "),
      ]),
    ),
  );
}

beforeAll(async () => {
  await world.start();
  const readable = ["lobby", "shown", "spare"].map((collection): Grant => ({
    access: "read",
    collection,
  }));
  await world.change({
    action: "setRole",
    name: "kept",
    grants: [{ access: "write" }, ...readable],
  });
  await world.change({
    action: "setRole",
    name: "spare",
    grants: [{ access: "read", collection: "other" }],
  });
});
afterAll(() => world.node.close());

test("every request is a way of the table, or is listed as showing no data", () => {
  const inTable = new Set(Object.values(WAYS).map(({ request }) => request));

  expect([...inTable, ...WITHOUT_DATA].toSorted()).toEqual(Object.keys(REQUEST_FORMATS).toSorted());
});

const CELLS = (["native", "http", "mongodb"] as const).flatMap(cellsOf);

test.for(
  CELLS.map(
    (cell, at) =>
      [
        `${cell.protocol}, ${cell.credential}, ${cell.scope}: data show as granted, before and after ${cell.revocation}`,
        cell,
        at,
      ] as const,
  ),
)("%s", ([, cell, at]) => runCell(cell, `account${at}`));
