/**
 * `hello`, by which a driver learns what a server is, and which node of its cluster leads.
 *
 * 1. A cluster answers as a replica set. A driver then replaces the addresses of its URI by those in the answer.
 * 2. That would lose a single server behind a mapped port, so such a server answers as a router, unless it is given an
 *    address, the name of a set or another site. Drivers keep a router's address, and still repeat writes and allow transactions.
 * 3. The version grows with each change. A driver names the one that it knows, and is answered at the next.
 * 4. A node is the primary only while it takes writes. A driver repeats a refused write once, and would spend that try on
 *    a leader that hands over; without a primary it waits for the next.
 * 5. Read replicas are passive secondaries. They do not turn a router into a replica set, because they come and go, and a
 *    driver drops a server that changes its kind.
 *
 * Source: server-discovery-and-monitoring.md and server-monitoring.md of mongodb/specifications.
 */
import { type DocumentValue, ObjectId, toDate, toPlain } from "@kvs/codec/internal";
import type { CancelSignal, Environment } from "@kvs/env";
import type { GatewayCluster, GatewayMember, MemberRole } from "@kvs/protocol";
import type { CommandBody, Reply } from "./command.ts";
import { mongoError } from "./commands/errors.ts";

const DEFAULT_SET_NAME = "kvs";
/** That of MongoDB 8.0. */
const WIRE_VERSION = 25;
/** A stream of answers with no pause between them would keep the server busy. Drivers ask for 500 ms or more. */
const AWAIT_MS_MIN = 100;
/** An earlier answer does no harm, and finds out whether the client is still there. */
const AWAIT_MS_MAX = 60_000;

export interface TopologyOptions {
  readonly address?: string | undefined;
  readonly setName?: string | undefined;
  readonly otherSite?: readonly string[] | undefined;
}

/** What a node tells drivers of its cluster. */
export class Topology {
  readonly #environment: Environment;
  readonly #options: TopologyOptions;
  readonly #processId: ObjectId;
  readonly #waiting = new Set<() => void>();
  #counter = 0;
  #cluster: GatewayCluster = { term: 0, isLeading: false, isClosing: false, members: [] };
  #text = "";

  constructor(environment: Environment, options: TopologyOptions) {
    this.#environment = environment;
    this.#options = options;
    this.#processId = new ObjectId(environment.random.fill(new Uint8Array(12)));
  }

  /** As `topologyVersion`. */
  get version(): Reply {
    return { processId: this.#processId, counter: BigInt(this.#counter) };
  }

  get counter(): number {
    return this.#counter;
  }

  /** As of the last `update`. */
  get cluster(): GatewayCluster {
    return this.#cluster;
  }

  update(cluster: GatewayCluster): void {
    const text = JSON.stringify(cluster);
    if (text === this.#text) return;
    this.#text = text;
    this.#cluster = cluster;
    this.#counter++;
    for (const wake of this.#waiting) wake();
  }

  /**
   * The counter that an awaitable `hello` knows, and how long it waits; `undefined` for a plain one.
   *
   * @throws {KvsError} `BadValue`.
   */
  awaitedBy(body: CommandBody): { readonly counter: number; readonly waitMs: number } | undefined {
    const [version, time] = [body.value("topologyVersion"), body.value("maxAwaitTimeMS")];
    if (version === undefined && time === undefined) return undefined;
    const [processId, counter] = ["processId", "counter"].map((name) => memberOf(version, name));
    const waitMs = numberOf(time);
    if (!(processId instanceof ObjectId) || !(waitMs >= 0) || !(numberOf(counter) >= 0)) {
      throw mongoError(
        "BadValue",
        "an awaitable hello requires valid values for both topologyVersion and maxAwaitTimeMS",
      );
    }
    return {
      counter: processId.equals(this.#processId) ? numberOf(counter) : -1,
      waitMs: Math.min(Math.max(Math.ceil(waitMs), AWAIT_MS_MIN), AWAIT_MS_MAX),
    };
  }

  /** Resolves once the counter is another one, the time has passed or the signal is set. */
  untilChanged(counter: number, waitMs: number, signal: CancelSignal): Promise<void> | undefined {
    if (counter !== this.#counter || signal.aborted || this.#cluster.isClosing) return undefined;
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.#waiting.delete(wake);
        signal.removeEventListener("abort", wake);
        resolve();
      };
      const timer = this.#environment.clock.schedule(waitMs, wake);
      this.#waiting.add(wake);
      signal.addEventListener("abort", wake);
    });
  }

  /** @param name `hello`, or a spelling of `isMaster`. @throws {KvsError} `ShutdownInProgress`. */
  answer(name: string): Reply {
    const { isLeading, isClosing, members } = this.#cluster;
    if (isClosing) throw mongoError("ShutdownInProgress", "the server is shutting down");
    const { address, setName, otherSite } = this.#options;
    const isAlone =
      members.length > 0 && members.every(({ isSelf, role }) => isSelf || role === "joining");
    const isRouter = isAlone && (address ?? setName ?? otherSite) === undefined;
    return {
      [name === "hello" ? "isWritablePrimary" : "ismaster"]: isLeading,
      ...(isRouter
        ? { msg: "isdbgrid" }
        : replicaSet(this.#cluster, setName ?? DEFAULT_SET_NAME, otherSite)),
      topologyVersion: this.version,
      maxBsonObjectSize: 16 << 20,
      maxWriteBatchSize: 100_000,
      localTime: toDate(Math.floor(this.#environment.clock.wallMs())),
      logicalSessionTimeoutMinutes: 30,
      minWireVersion: 0,
      maxWireVersion: WIRE_VERSION,
      readOnly: false,
    };
  }
}

function replicaSet(
  cluster: GatewayCluster,
  setName: string,
  otherSite: readonly string[] | undefined,
): Reply {
  const { isLeading, replicas = [] } = cluster;
  const members = [...cluster.members, ...replicas];
  const own = members.find(({ isSelf }) => isSelf);
  const list = (name: string, role: MemberRole): Reply => {
    const addresses = members.flatMap((each) => (each.role === role ? (each.address ?? []) : []));
    if (role === "learner") addresses.push(...(otherSite ?? []));
    return addresses.length === 0 ? {} : { [name]: addresses };
  };
  const primary = members.find(({ isLeader, isSelf }) => (isSelf ? isLeading : isLeader))?.address;
  // Drivers keep asking a node that is no member yet.
  if (own?.address === undefined || own.role === "joining") return { isreplicaset: true };
  return {
    setName,
    setVersion: 1,
    secondary: !isLeading && own.role !== "witness" && cluster.isDraining !== true,
    ...list("hosts", "voter"),
    ...list("passives", "learner"),
    ...list("arbiters", "witness"),
    ...(own.role === "learner" && { passive: true }),
    ...(own.role === "witness" && { arbiterOnly: true }),
    ...(primary !== undefined && { primary }),
    ...tagsOf(own),
    me: own.address,
    ...(isLeading && { electionId: electionIdOf(cluster) }),
  };
}

function tagsOf({ region, zone }: GatewayMember): Reply {
  if (region === undefined && zone === undefined) return {};
  return { tags: { ...(region && { region }), ...(zone && { zone }) } };
}

/**
 * Drivers believe the leader with the greatest one, and so ignore a deposed leader that does not know it yet. A promoted
 * standby begins with low terms, so its timeline comes first, above all ids of the first timeline.
 */
function electionIdOf({ term, timelineStart = 0 }: GatewayCluster): ObjectId {
  const view = new DataView(new ArrayBuffer(12));
  if (timelineStart === 0) {
    view.setUint32(0, 0x7fff_ffff);
    view.setBigUint64(4, BigInt(term));
  } else {
    view.setBigUint64(0, (1n << 63n) | BigInt(timelineStart));
    view.setUint32(8, term);
  }
  return new ObjectId(new Uint8Array(view.buffer));
}

/** A member of a document as `decodeExact` gives it; `undefined` for any other value. */
export function memberOf(
  document: DocumentValue | undefined,
  name: string,
): DocumentValue | undefined {
  if (document instanceof Map) return document.get(name) as DocumentValue | undefined;
  const isObject = typeof document === "object" && document !== null;
  return isObject && Object.hasOwn(document, name)
    ? (document as Record<string, DocumentValue>)[name]
    : undefined;
}

/** `NaN` unless it is a number, of any width. */
function numberOf(value: DocumentValue | undefined): number {
  const plain = value === undefined ? value : toPlain(value);
  return typeof plain === "number" || typeof plain === "bigint" ? Number(plain) : Number.NaN;
}
