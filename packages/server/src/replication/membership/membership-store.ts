import { FIRST_FORMAT } from "@kvs/codec/internal";
import { type Environment, assert } from "@kvs/env/internal";
import {
  type HostedDatabase,
  type NodeLocation,
  type NodeRecord,
  type Transaction,
  type ValueEntry,
} from "@kvs/protocol";
import { type FollowedKey } from "@kvs/query/engine";
import { type NodeId } from "@kvs/raft";
import { withLocation } from "./location.ts";
import { type NodeFile } from "./node-file.ts";

/** The database in which the cluster keeps what it knows of itself. No client opens it. */
export const CLUSTER_DATABASE = "_cluster";

export const MEMBERS_KEY = "members";
const TOKENS = "tokens";
const FORMAT_KEY = "format";
const COMPACTION_KEY = "compaction";
/** How long a used or expired token is remembered, so that a node that presents it learns why it is refused. */
const TOKEN_MEMORY_MS: number = 7 * 24 * 3_600_000;
/** Changes wait for each other's locks and need no retry. Any other failure goes to the caller at once. */
const ONCE = { attempts: 1 };

/** What is kept of a token that was given out. */
export interface TokenRecord {
  /** The name of the node that may use it; "" for any. */
  readonly name: string;
  readonly expiresAtMs: number;
  /** The join attempt that used it; "" while it is unused. */
  readonly attempt: string;
}

/** The operations of one transaction on the membership store. */
export interface BookChange {
  /** For the other rows of the cluster's database. */
  readonly transaction: Transaction;
  members(): Promise<MemberList>;
  setMembers(list: MemberList): Promise<void>;
  token(proof: string): Promise<TokenRecord | undefined>;
  setToken(proof: string, token: TokenRecord): Promise<void>;
  /** Permanently turns on the features of a data format. */
  setFormat(format: number): Promise<void>;
}

export interface MembershipStoreDependencies {
  readonly environment: Environment;
  /** This node's copy of the cluster's database. It can be read at any time, and may be stale. */
  readonly local: () => HostedDatabase;
  /** The cluster's database with linearizable reads. Writes fail unless this node leads. */
  readonly shared: HostedDatabase;
  /** Holds the members that this node knew when it stopped or was founded. */
  readonly file: NodeFile;
}

/** The cluster's members and tokens, as rows of the replicated store. */
export class MembershipStore {
  readonly #deps: MembershipStoreDependencies;

  constructor(deps: MembershipStoreDependencies) {
    this.#deps = deps;
  }

  /** This node's copy of the member list, which may be stale; `undefined` before there is one. */
  async read(): Promise<ValueEntry<MemberList> | undefined> {
    const { local, file } = this.#deps;
    const found = await local().kv.getEntry<MemberList>(MEMBERS_KEY);
    // A promoted standby inherits the member list of the old primary. That list was written before the fork, and does
    // not count.
    return (found?.version ?? 0) > (file.site?.promotion?.forkTs ?? 0) ? found : undefined;
  }

  /** Features up to this format are on, as far as this node knows. */
  async format(): Promise<number> {
    return (await this.#deps.local().kv.get<number>(FORMAT_KEY)) ?? FIRST_FORMAT;
  }

  /** Asks all nodes to compact their files. @throws {KvsError} as any write. */
  async requestCompaction(asker: NodeId): Promise<void> {
    await this.#deps.shared.kv.put(COMPACTION_KEY, asker);
  }

  /** Returns the latest request to compact that this node has applied. Its value is the id of the node that asked. */
  compactionRequest(): Promise<ValueEntry<NodeId> | undefined> {
    return this.#deps.local().kv.getEntry<NodeId>(COMPACTION_KEY);
  }

  /**
   * Changes the membership store in one transaction.
   *
   * @throws {KvsError} `NOT_LEADER`, and what `body` throws: nothing is changed then.
   */
  async change<T>(body: (change: BookChange) => Promise<T>): Promise<T> {
    await this.begin();
    return this.#deps.shared.transaction((tx) => body(changeOf(tx, this.#deps.environment)), ONCE);
  }

  /** Changes the members alone; no change is written if they stay as they are. */
  changeMembers(edit: (list: MemberList) => MemberList): Promise<void> {
    return this.change(async (book) => {
      const list = await book.members();
      const next = edit(list);
      if (next !== list) await book.setMembers(next);
    });
  }

  /**
   * Writes the first member list, from the members in `node.json`, unless there is a list already. A list that came
   * with the data of another cluster is replaced: that is the case after a promotion, a restore or a recovery. The
   * other cluster's node ids are not reused.
   */
  async begin(): Promise<void> {
    const { shared, file } = this.#deps;
    await shared.transaction(async (tx) => {
      const found = await tx.getForUpdate<MemberList>(MEMBERS_KEY);
      const isInherited = file.site?.promotion !== undefined && (await this.read()) === undefined;
      if (found !== undefined && !file.isSeceded && !isInherited) return;
      const list = foundersList(file.members);
      await tx.put(MEMBERS_KEY, { ...list, nextId: Math.max(found?.nextId ?? 0, list.nextId) });
    }, ONCE);
    await file.seceded();
  }
}

function changeOf(tx: Transaction, { clock }: Environment): BookChange {
  return {
    transaction: tx,
    members: async () => {
      const list = await tx.getForUpdate<MemberList>(MEMBERS_KEY);
      assert(list !== undefined, "the membership store is changed only after it has begun");
      return list;
    },
    setMembers: (list) => tx.put(MEMBERS_KEY, list),
    setFormat: async (format) => {
      const before = (await tx.get<number>(FORMAT_KEY)) ?? FIRST_FORMAT;
      if (format > before) await tx.put(FORMAT_KEY, format);
    },
    token: (proof) => tx.getForUpdate<TokenRecord>([TOKENS, proof]),
    setToken: (proof, token) => {
      const ttlMs = Math.max(0, token.expiresAtMs - clock.wallMs()) + TOKEN_MEMORY_MS;
      return tx.put([TOKENS, proof], token, { ttlMs });
    },
  };
}

/** A member as the cluster wants it to be; Raft's configuration follows. */
export interface MemberEntry extends NodeRecord, NodeLocation {
  /** Whether it votes, and holds no data. */
  readonly isWitness: boolean;
  /** The id of its join attempt; "" for founders. */
  readonly attempt: string;
  /** Whether it has ever received entries. */
  readonly hasJoined: boolean;
  /** Whether it is being removed. */
  readonly isLeaving: boolean;
  /** The node that replaces it, or 0. The member stays until that node takes over. */
  readonly successor: NodeId;
}

/** All members by id, and the next id to assign. Ids are never reused. */
export interface MemberList {
  readonly nextId: NodeId;
  readonly members: readonly MemberEntry[];
}

/** Whether a key of the cluster's database is the member list, and has this node. */
export function listsMember([key, value]: FollowedKey, node: NodeId): boolean {
  const list = key === MEMBERS_KEY ? (value as unknown as MemberList | undefined) : undefined;
  return list?.members.some(({ id }) => id === node) === true;
}

/** The list of a new cluster. */
function foundersList(founders: readonly NodeRecord[]): MemberList {
  const members = founders.map((founder) => entryOf(founder));
  return { nextId: Math.max(0, ...founders.map(({ id }) => id)) + 1, members };
}

export function entryOf(node: NodeRecord, more: Partial<MemberEntry> = {}): MemberEntry {
  const { id, name, address } = node;
  return {
    id,
    name,
    address,
    isWitness: false,
    attempt: "",
    hasJoined: false,
    isLeaving: false,
    successor: 0,
    ...more,
  };
}

/** The list with one member changed. */
export function changeMember(
  list: MemberList,
  id: NodeId,
  change: Partial<MemberEntry>,
): MemberList {
  const members = list.members.map((each) => (each.id === id ? { ...each, ...change } : each));
  return { ...list, members };
}

/** The list with other locations for some members. */
export function locateMembers(
  list: MemberList,
  locations: ReadonlyMap<NodeId, NodeLocation>,
): MemberList {
  const members = list.members.map((each) => {
    const location = locations.get(each.id);
    return location === undefined ? each : withLocation(each, location);
  });
  return { ...list, members };
}

/** The list without a member. A node that it was going to replace stays. */
export function dropMember(list: MemberList, id: NodeId): MemberList {
  const others = list.members.filter((each) => each.id !== id);
  const stays = { successor: 0, isLeaving: false };
  const members = others.map((each) => (each.successor === id ? { ...each, ...stays } : each));
  return { ...list, members };
}
