import { type Environment, Mutex, isKvsError } from "@kvs/env";
import { type HostedDatabase, checkNodeName, protocolError } from "@kvs/protocol/internal";
import { parseAddress } from "../replication/cluster-options.ts";
import { type ClusterRows } from "../replication/cluster-rows.ts";
import { checkLocation } from "../replication/membership/location.ts";
import { findToken, spendToken } from "../replication/membership/membership.ts";
import { checkJoiningRelease } from "../replication/membership/older-releases.ts";
import { type MembershipStore } from "../replication/membership/membership-store.ts";
import { type History } from "../timelines/history.ts";
import {
  REPLICAS_KEY,
  type ReplicaEntry,
  type ReplicaList,
  type ReplicaRecord,
  replicaListOf,
} from "./replica-list.ts";

/** The status of so many fits into a message beside that of a hundred members. */
const REPLICAS_MAX = 250;
/** How long a replica that has expired or stopped may come back without a new token. */
const PERMIT_MS: number = 7 * 24 * 3_600_000;
const PERMITS = "replicaPermits";

/** Lets the replica with this name and attempt enter the list. */
interface Permit {
  readonly attempt: string;
  readonly timeline: string;
}

export interface ReplicaRegisterDependencies {
  readonly environment: Environment;
  readonly book: MembershipStore;
  /** The cluster's database. Writes to it fail unless this node leads. */
  readonly shared: HostedDatabase;
  readonly isSharedToken: (token: string) => boolean;
  readonly rows: ClusterRows;
  readonly history: () => History;
  /** Begins the cluster's first timeline, unless it has one. */
  readonly beginFirstTimeline: () => Promise<void>;
  /** The format of the cluster's data. */
  readonly format: () => number;
  /** The newest version of the data on this node. */
  readonly version: () => number;
}

/**
 * Changes the list of read replicas, on the leader.
 *
 *   (token) ──▶ permitted ──reports──▶ listed ──is removed──▶ unknown: it needs a new token
 *                   ▲                    │
 *                   └─stops, or expires──┘
 *
 * A permit has a time to live, and `ClusterRows` misses a batch that writes such a value. So the list is always written
 * by itself, in an order in which a break between two commits does no harm.
 */
export class ReplicaRegister {
  readonly #deps: ReplicaRegisterDependencies;
  readonly #changing = new Mutex();

  constructor(deps: ReplicaRegisterDependencies) {
    this.#deps = deps;
  }

  /** As far as this node has applied it. */
  get list(): ReplicaList {
    return replicaListOf(this.#deps.rows, this.#deps.history);
  }

  /**
   * Lists a replica, or updates its entry. It takes the place of a silent one with its name or address.
   *
   * @param isAlive Whether a listed replica still reports.
   * @throws {KvsError} as `ClusterControl.joinCluster`.
   */
  enter(
    record: ReplicaRecord,
    token: string,
    isAlive: (entry: ReplicaEntry) => boolean,
  ): Promise<void> {
    return this.#changing.run(async () => {
      const { name, address, attempt } = record;
      checkRecord(record, this.#deps.format());
      const { replicas } = this.list;
      const own = replicas.find((each) => each.name === name && each.attempt === attempt);
      const others = replicas.filter((each) => each.name !== name && each.address !== address);
      const rival = replicas.find((each) => each !== own && !others.includes(each));
      if (rival !== undefined && isAlive(rival)) throw nodeExists(rival);
      if (others.length >= REPLICAS_MAX) throw tooMany();
      await this.#admit(record, own === undefined ? token : undefined);
      await this.#write([...others, { ...record, source: own?.source ?? "", isReady: false }]);
    });
  }

  /** Replaces the entries by what `edit` makes of them, unless they stay the same. Those that it drops may come back. */
  update(edit: (entries: readonly ReplicaEntry[]) => readonly ReplicaEntry[]): Promise<void> {
    return this.#changing.run(async () => {
      const { replicas, timeline } = this.list;
      const next = edit(replicas);
      if (next.length === replicas.length && next.every((each, at) => each === replicas[at]))
        return;
      const dropped = replicas.filter(({ name }) => next.every((each) => each.name !== name));
      const { kv } = this.#deps.shared;
      await Promise.all(
        dropped.map(({ name, attempt }) =>
          kv.put([PERMITS, name], { attempt, timeline }, { ttlMs: PERMIT_MS }),
        ),
      );
      await this.#write(next);
    });
  }

  /** Removes a replica for good, whether it is listed or has expired. @returns Whether there was one of this name. */
  remove(name: string): Promise<boolean> {
    return this.#changing.run(async () => {
      const wasPermitted = await this.#deps.shared.kv.delete([PERMITS, name]);
      const { replicas } = this.list;
      const others = replicas.filter((each) => each.name !== name);
      if (others.length === replicas.length) return wasPermitted;
      await this.#write(others);
      return true;
    });
  }

  /** Resolves once the changes that have begun are over. */
  close(): Promise<void> {
    return this.#changing.run(() => Promise.resolve());
  }

  /** @param token `undefined` for a replica that is listed. */
  async #admit(record: ReplicaRecord, token: string | undefined): Promise<void> {
    const { environment, book, history, beginFirstTimeline } = this.#deps;
    const { name, address, attempt } = record;
    const isShared = this.#deps.isSharedToken(token ?? "");
    if (history().length === 0) {
      // Without a timeline there can be no permit. The token is checked first, so that a stranger cannot make the
      // cluster begin a timeline.
      if (!token) throw tokenNeeded(name);
      if (!isShared) await book.change((change) => findToken(environment, change, token));
      await beginFirstTimeline();
    }
    await book.change(async (change) => {
      const { members } = await change.members();
      const member = members.find((each) => each.name === name || each.address === address);
      if (member !== undefined) throw nodeExists(member);
      const timeline = history().at(-1)!.id;
      const permit = await change.transaction.get<Permit>([PERMITS, name]);
      const isPermitted = permit?.attempt === attempt && permit.timeline === timeline;
      if (isPermitted || token === undefined) return;
      if (token === "") throw tokenNeeded(name);
      if (!isShared) await spendToken(environment, change, { token, attempt, name });
      await change.transaction.put([PERMITS, name], { attempt, timeline }, { ttlMs: PERMIT_MS });
    });
  }

  /** A transaction resolves only after its batch is applied, so `list` has the row by then. */
  #write(entries: readonly ReplicaEntry[]): Promise<void> {
    const { shared, history, version } = this.#deps;
    const list: ReplicaList = {
      timeline: history().at(-1)!.id,
      version: version() + 1, // the member list may have changed in the newest commit
      replicas: entries.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    };
    return shared.transaction((tx) => tx.put(REPLICAS_KEY, list), { attempts: 1 });
  }
}

function checkRecord(record: ReplicaRecord, format: number): void {
  const { name, address, newestFormat } = record;
  checkNodeName(name);
  try {
    parseAddress(address);
    checkLocation(record);
  } catch (error) {
    throw isKvsError(error) ? protocolError("BAD_OPTION", error.message) : error;
  }
  checkJoiningRelease(name, newestFormat, format);
}

export function nodeExists({ name, address }: Pick<ReplicaRecord, "name" | "address">): Error {
  const message =
    `the cluster already has a node ${name} at ${address}; each node needs its own --node-id, and ` +
    "its own --port or --node-address. To replace that node, remove it first";
  return protocolError("NODE_EXISTS", message, { details: { name, address } });
}

function tooMany(): Error {
  const message = `the cluster has reached its limit of ${REPLICAS_MAX} read replicas; stop or remove one`;
  return protocolError("CLUSTER_FULL", message);
}

function tokenNeeded(name: string): Error {
  const message =
    `the read replica ${name} is unknown to the cluster or was removed; ` +
    "create a token with kvsctl cluster add";
  return protocolError("BAD_JOIN_TOKEN", `${message}, and pass it as --join-token TOKEN`);
}
