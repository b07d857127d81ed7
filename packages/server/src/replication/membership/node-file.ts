import { FIRST_FORMAT, crc32, decodeUtf8, encodeUtf8, newestFormat } from "@kvs/codec/internal";
import { type Environment, KvsError, Mutex, assert, isKvsError, readFile } from "@kvs/env/internal";
import { type Founder, type NodeRecord } from "@kvs/protocol";
import { type StoreOptions, baselineFormat, makeDirectory, replaceFile } from "@kvs/txn/internal";
import * as z from "zod/mini";
import { serverError } from "../../base/server-error.ts";
import { type NextRole, type SiteRecord } from "../../timelines/site-record.ts";
import { NEXT_ROLE, SITE_RECORD } from "../../timelines/site-schemas.ts";

/** A node's identity, which lasts as long as its data directory. */
export interface NodeIdentity {
  /** Tells clusters apart. All nodes of a cluster have the same id. */
  readonly clusterId: number;
  /** The id of the node's first cluster, if a recovery or a change of role has given the node another. */
  readonly formerClusterId?: number;
  /** The node's number in its Raft group. */
  readonly nodeId: number;
  /** Whether it votes and holds no data. */
  readonly isWitness: boolean;
}

const count = z.int().check(z.nonnegative());

const CONTENT = z.object({
  format: count,
  /** Absent until the node is founded, or invited. */
  identity: z.optional(
    z.object({
      clusterId: count,
      formerClusterId: z.exactOptional(count),
      nodeId: count,
      isWitness: z.boolean(),
    }),
  ),
  /** The last known members, including this node. It contacts them after a start. */
  members: z.readonly(z.array(z.object({ id: count, name: z.string(), address: z.string() }))),
  /** The id with which this node asked to join a cluster; "" for founders. */
  attempt: z.string(),
  /** True in the directory of a read replica, which has no identity and no Raft log. */
  isReadReplica: z.optional(z.boolean()),
  /**
   * True if this node was made a cluster of its own, on data that may hold another cluster's member list. It is cleared
   * once the node has committed its own list.
   */
  isSeceded: z.boolean(),
  /** True if the node was founded as a single server without data, until it is recovered or changes its role. */
  isFoundedEmpty: z.optional(z.boolean()),
  /** The address of a node whose cluster has a member in this node's place; see `LostDiskCheck`. */
  claimedBy: z.optional(z.string()),
  /** Identifies this directory among all that the node ever had. Absent unless several nodes found a cluster. */
  diskId: z.optional(z.string()),
  /** The disks with which the cluster began. Absent until this node knows that it has begun. */
  founders: z.optional(z.readonly(z.array(z.object({ id: count, diskId: z.string() })))),
  /** The directory of the store below the data directory; "" if it is the data directory itself. */
  state: z.string(),
  copiedAtMs: z.optional(z.number()),
  /** Distinguishes this log's keys from those of other logs. */
  logId: z.readonly(z.tuple([count, count])),
  /** Absent unless the node has been a standby. */
  site: z.optional(SITE_RECORD),
  nextRole: z.optional(NEXT_ROLE),
});

type Content = Readonly<z.infer<typeof CONTENT>>;

/** The file's format while the data have their first format. Each later data format adds 1. */
const FORMAT = 2;
/** Enough for a hundred members and their addresses. */
const BYTES_MAX: number = 64 << 10;
const STATE_PREFIX = "state-";

/**
 * The file `node.json` of a data directory: who the node is, whom it knows, and where its store is. A line
 * of JSON behind its checksum; a change replaces the whole file.
 *
 *   data directory
 *     node.json
 *     raft/       the cluster's log
 *     image       the store as of some moment, while other nodes may ask for it
 *     log/, pages.kvs …  the store, at first; once a snapshot was received it is in `state-1`, `state-2` …
 */
export class NodeFile {
  readonly #environment: Environment;
  readonly #directory: string;
  readonly #saving = new Mutex();
  #content: Content;
  /** Whether the last save failed, so that the file may say something else than `#content`. */
  #isInDoubt = false;
  #isJustFounded = false;
  /** True from `open` in a directory without the file, until the first save begins. */
  #isUnsaved = false;

  private constructor(environment: Environment, directory: string, content: Content) {
    this.#environment = environment;
    this.#directory = directory;
    this.#content = content;
  }

  /**
   * Reads the file; where there is none, the node is new, until it is claimed.
   *
   * @throws {KvsError} `SERVER_DAMAGED_NODE`; errors of the disk.
   */
  static async open(environment: Environment, directory: string): Promise<NodeFile> {
    const found = await read(environment, pathOf(directory));
    if (found !== undefined) {
      // A process that was killed may have replaced the file without this sync.
      await environment.disk.syncDirectory(directory);
      return new NodeFile(environment, directory, found);
    }
    await makeDirectory(environment, directory);
    const { hooks, random } = environment;
    const file = new NodeFile(environment, directory, {
      format: FORMAT + baselineFormat(hooks) - FIRST_FORMAT,
      members: [],
      attempt: "",
      isSeceded: false,
      state: "",
      logId: [random.nextUint32(), random.nextUint32()],
    });
    file.#isUnsaved = true;
    return file;
  }

  /** Reads the file of a stopped node; `undefined` if the directory has none. @throws {KvsError} as `open`. */
  static async find(environment: Environment, directory: string): Promise<NodeFile | undefined> {
    const found = await read(environment, pathOf(directory));
    return found && new NodeFile(environment, directory, found);
  }

  /** `undefined` until a node claims the directory. */
  get identity(): NodeIdentity | undefined {
    return this.#content.identity;
  }

  get isReadReplica(): boolean {
    return this.#content.isReadReplica === true;
  }

  /** The kind of stream reader that the node is, if it is one. Its data must then not be written. */
  get follower(): StoppedNode["follower"] {
    if (this.site?.standby !== undefined || this.nextRole !== undefined) return "standby";
    return this.isReadReplica ? "read replica" : undefined;
  }

  /** Marks the directory as a read replica's. */
  async becomeReadReplica(): Promise<void> {
    await this.#save({ isReadReplica: true });
  }

  get members(): readonly NodeRecord[] {
    return this.#content.members;
  }

  /** The newest format that the node's data may have. */
  get format(): number {
    return this.#content.format - FORMAT + FIRST_FORMAT;
  }

  /**
   * Records durably that the data may have a newer format: older releases refuse the directory from now on. It does
   * not create the file, because that would claim the directory for a server. The first save has the format then.
   */
  async raiseFormat(format: number): Promise<void> {
    if (format <= this.format) return;
    const change = { format: FORMAT + format - FIRST_FORMAT };
    if (this.#isUnsaved) this.#content = { ...this.#content, ...change };
    else await this.#save(change);
  }

  get isSeceded(): boolean {
    return this.#content.isSeceded;
  }

  /** Whether this process has claimed the directory for a founder. */
  get isJustFounded(): boolean {
    return this.#isJustFounded;
  }

  get isFoundedEmpty(): boolean {
    return this.#content.isFoundedEmpty === true;
  }

  get claimedBy(): string | undefined {
    return this.#content.claimedBy;
  }

  /** Records durably that the node must not start again, unless it is recovered. */
  async setClaimedBy(address: string): Promise<void> {
    await this.#save({ claimedBy: address });
  }

  /** Whether the node joined an existing cluster. */
  get isInvited(): boolean {
    return this.#content.attempt !== "";
  }

  /** Identifies this directory to the other founders: see `Founding`. */
  get diskId(): string | undefined {
    return this.#content.diskId;
  }

  /** The disks with which the cluster began, if this node is a founder and knows them. */
  get founders(): readonly Founder[] | undefined {
    return this.#content.founders;
  }

  /** Whether the node still waits for the other founders: it has no data, and never voted. */
  get isFounding(): boolean {
    return this.diskId !== undefined && this.founders === undefined;
  }

  /**
   * Claims the directory durably for a founder, which is alone or waits for the others.
   *
   * @param hasData True if the directory already has a store. A store that was restored from a cluster's backup lists
   *   that cluster's members, so the node is marked as seceded. Otherwise it would look for those members.
   */
  async found(
    identity: NodeIdentity,
    members: readonly NodeRecord[],
    hasData: boolean,
  ): Promise<void> {
    assert(this.identity === undefined, "a directory is claimed once");
    const diskId = members.length === 1 ? undefined : this.#drawText();
    await this.#save({
      identity,
      members,
      attempt: "",
      diskId,
      isSeceded: hasData,
      isFoundedEmpty: (members.length === 1 && !hasData) || undefined,
    });
    this.#isJustFounded = true;
  }

  /** Records durably that the cluster has begun. @param founders `undefined` if only nodes without disk ids reported it. */
  async setFounders(founders: readonly Founder[] | undefined): Promise<void> {
    assert(this.isFounding, "a cluster begins once");
    await this.#save(founders === undefined ? { diskId: undefined } : { founders });
  }

  /** Releases the directory, so that a founder can join a cluster instead. */
  async abortFounding(): Promise<void> {
    assert(this.isFounding, "a member cannot become another node");
    await this.#save({
      identity: undefined,
      diskId: undefined,
      members: [],
    });
  }

  /** Claims the directory durably for a node that a cluster has admitted. */
  async join(identity: NodeIdentity, members: readonly NodeRecord[]): Promise<void> {
    assert(this.identity === undefined && this.isInvited, "a directory is claimed once");
    await this.#save({ identity, members });
  }

  /** Remembers the members, for the next start. */
  async setMembers(members: readonly NodeRecord[]): Promise<void> {
    if (JSON.stringify(members) === JSON.stringify(this.#content.members)) return;
    await this.#save({ members });
  }

  /**
   * The id with which this node asks to join. It is saved before it is used, so that the cluster recognizes the node if
   * it asks again after a crash.
   */
  async joinAttempt(): Promise<string> {
    if (this.#content.attempt === "") {
      await this.#save({ attempt: this.#drawText() });
    }
    return this.#content.attempt;
  }

  get site(): SiteRecord | undefined {
    return this.#content.site;
  }

  async setSite(site: SiteRecord): Promise<void> {
    await this.#save({ site });
  }

  get nextRole(): NextRole | undefined {
    return this.#content.nextRole;
  }

  /** Saves the role that the node takes when it is next opened. Until then it keeps its present role. */
  async setNextRole(nextRole: NextRole): Promise<void> {
    assert(this.nextRole === undefined, "a saved role is taken before another is saved");
    await this.#save({ nextRole });
  }

  /** Makes the next role the present one. Call it while the node is closed and has no Raft log. */
  async takeNextRole(): Promise<void> {
    const { identity: former, nextRole, diskId = this.#drawText() } = this.#content;
    assert(nextRole !== undefined, "a role is saved before it is taken");
    const { clusterId, nodeId, members, site, dropsStore } = nextRole;
    const formerClusterId = former?.formerClusterId ?? former?.clusterId ?? clusterId;
    const isAlone = site.standby === undefined && members.length === 1;
    const disks = { diskId, founders: site.promotion?.founders };
    await this.#save({
      identity: { clusterId, formerClusterId, nodeId, isWitness: false },
      members,
      site,
      ...(isAlone ? { diskId: undefined, founders: undefined } : disks),
      attempt: "",
      ...(dropsStore === true && { state: this.nextStateName() }),
      isSeceded: false,
      isFoundedEmpty: undefined,
      nextRole: undefined,
    });
  }

  /** A unique random id. */
  #drawText(): string {
    const { random } = this.#environment;
    return Array.from({ length: 4 }, () => random.nextUint32().toString(16)).join("-");
  }

  /** Makes the node the only member of another cluster. */
  async secede(clusterId: number): Promise<void> {
    const { identity, members } = this.#content;
    assert(identity !== undefined, "a node that leaves its cluster had one");
    const own = members.filter(({ id }) => id === identity.nodeId);
    const formerClusterId = identity.formerClusterId ?? identity.clusterId;
    const changed = { ...identity, clusterId, formerClusterId };
    const alone = {
      identity: changed,
      members: own,
      diskId: this.site?.standby && this.diskId,
      founders: undefined,
      isFoundedEmpty: undefined,
      claimedBy: undefined,
    };
    const site = this.site && { ...this.site, promotion: undefined };
    await this.#save({ ...alone, site, nextRole: undefined, isSeceded: true });
  }

  /** Call it once the log records that this node is a cluster of its own. */
  async seceded(): Promise<void> {
    if (this.isSeceded) await this.#save({ isSeceded: false });
  }

  get logId(): readonly [number, number] {
    return this.#content.logId;
  }

  /** The directory of the cluster's log. */
  get logPath(): string {
    return `${this.#directory}/raft`;
  }

  /** The directory of the store. */
  get statePath(): string {
    return this.pathOf(this.#content.state);
  }

  /** The file of a snapshot that is being sent or received. */
  get snapshotPath(): string {
    return `${this.#directory}/image`;
  }

  /** Whether the store is the data directory itself. */
  get isStateAtRoot(): boolean {
    return this.#content.state === "";
  }

  /** Where a store of this name is. */
  pathOf(state: string): string {
    return state === "" ? this.#directory : `${this.#directory}/${state}`;
  }

  /** A name that the next store may have. */
  nextStateName(): string {
    return `${STATE_PREFIX}${this.stateNumber + 1}`;
  }

  /** How often the store has been replaced. */
  get stateNumber(): number {
    const { state } = this.#content;
    return state === "" ? 0 : Number(state.slice(STATE_PREFIX.length));
  }

  /**
   * When the store was last replaced. A read replica or standby node that is rebuilt in an empty
   * directory repeats its name and `stateNumber`, and only this time tells the two stores apart.
   */
  get copiedAtMs(): number | undefined {
    return this.#content.copiedAtMs;
  }

  /** Says where the store is from now on. Durable when this resolves. */
  async setState(state: string): Promise<void> {
    await this.#save({ state, copiedAtMs: this.#environment.clock.wallMs() });
  }

  /**
   * Rewrites the file if the last save failed, because that save may still have reached the disk. Call it before
   * removing a store, so that the file cannot name the removed one.
   */
  async settle(): Promise<void> {
    if (this.#isInDoubt) await this.#save({});
  }

  /**
   * The directories of unused stores, left by a crash while a snapshot was installed; "" is the data directory itself.
   * Call it with the store open.
   *
   * @throws {KvsError} `DISK_LOCKED` if another process has named another store, or taken the folder over, meanwhile.
   */
  async otherStates(): Promise<string[]> {
    const { state } = this.#content;
    const stored = await read(this.#environment, pathOf(this.#directory));
    // An embedded `open` removes `node.json` when it takes a directory over. It may have done so after this process
    // read the file and before it got the store's lock.
    if (stored === undefined ? this.identity !== undefined : stored.state !== state) {
      const message = `${this.#directory} is in use by another process; stop that process first`;
      throw new KvsError("DISK_LOCKED", message, { outcome: "none" });
    }
    const names = await this.#environment.disk.list(this.#directory);
    const others = names.filter((name) => name.startsWith(STATE_PREFIX) && name !== state);
    return this.isStateAtRoot ? others : [...others, ""];
  }

  /** Saves are serialized, because the members and the store's directory may change at the same time. */
  #save(change: Partial<Content>): Promise<void> {
    this.#isUnsaved = false;
    return this.#saving.run(async () => {
      // A save that waited for its turn may name a lower format than the one before it has written.
      const format = Math.max(this.#content.format, change.format ?? 0);
      const content = { ...this.#content, ...change, format };
      const text = JSON.stringify(content);
      const bytes = encodeUtf8(`${checksumOf(text)} ${text}\n`);
      this.#isInDoubt = true;
      await replaceFile(this.#environment, this.#directory, pathOf(this.#directory), bytes);
      this.#isInDoubt = false;
      this.#content = content;
    });
  }
}

function pathOf(directory: string): string {
  return `${directory}/node.json`;
}

function checksumOf(text: string): string {
  return crc32(encodeUtf8(text)).toString(16).padStart(8, "0");
}

async function read({ disk, hooks }: Environment, path: string): Promise<Content | undefined> {
  const bytes = await readFile(disk, path, BYTES_MAX);
  return bytes && parse(bytes, path, newestFormat(hooks));
}

function parse(bytes: Uint8Array, path: string, newest: number): Content {
  try {
    const line = decodeUtf8(bytes).trimEnd();
    const text = line.slice(line.indexOf(" ") + 1);
    if (line.slice(0, line.indexOf(" ")) !== checksumOf(text)) throw damaged(path);
    const content = JSON.parse(text) as Content;
    const { format } = content;
    if (format >= FORMAT && format <= FORMAT + newest - FIRST_FORMAT) {
      const [issue] = CONTENT.safeParse(content).error?.issues ?? [];
      if (issue !== undefined) throw damaged(path, issue.path.join("."));
      return content; // keeps fields that a later release added, so the next save writes them too
    }
    const message = `${path} was written by a different version of KVS; use that version to open it`;
    throw serverError("SERVER_DAMAGED_NODE", message, { details: { format } });
  } catch (error) {
    throw isKvsError(error, "SERVER_DAMAGED_NODE") ? error : damaged(path);
  }
}

/** @param member The field of the file that is missing or wrong. */
function damaged(path: string, member?: string): Error {
  const place = member === undefined ? "" : ` at "${member}"`;
  const message =
    `${path} is damaged${place}, so it is unknown which node the data belongs to; ` +
    "restore the file from a copy";
  return serverError("SERVER_DAMAGED_NODE", message, { details: { path } });
}

/** Where a stopped node keeps its data, for tools that inspect the files. */
export interface StoppedNode {
  /**
   * The options for opening the node's store. The newest writes may be only in the Raft log, and missing from the
   * store.
   */
  readonly store: Pick<StoreOptions, "path" | "isReplicated">;
  /** The directory of the cluster's log and the id of its keys; `undefined` if the directory has no node. */
  readonly log: { readonly path: string; readonly id: readonly [number, number] } | undefined;
  /** The number of members of the node's cluster, including the node itself. */
  readonly memberCount: number;
  /** Present if its data only follow those of a cluster, and may lack any number of its writes. */
  readonly follower?: "standby" | "read replica" | undefined;
}

/** Reads what a data directory says of itself. @throws {KvsError} `SERVER_DAMAGED_NODE`. */
export async function findStoppedNode(
  environment: Environment,
  directory: string,
): Promise<StoppedNode> {
  const file = await NodeFile.find(environment, directory);
  if (file === undefined) return { store: { path: directory }, log: undefined, memberCount: 1 };
  const store = { path: file.statePath, isReplicated: true };
  const log = { path: file.logPath, id: file.logId };
  return { store, log, memberCount: file.members.length, follower: file.follower };
}
