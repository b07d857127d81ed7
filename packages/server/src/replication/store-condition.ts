/**
 * Whether a node's store can be trusted. The node is *withdrawn*, and gives its data to nobody, for either of two causes:
 *
 *   serving ──quarantine──▶ quarantined ──release──▶ serving                      the leader decides
 *   serving ──damage keeps it from applying──▶ stalled ──a new store──▶ serving    the node has no choice
 *
 * 1. A quarantine takes effect in memory at once. Its file follows, and is tried again while the disk refuses it.
 * 2. Other damage is only noted. If each node withdrew for one bad page, a cluster with intact data could stop serving.
 * 3. A single server has nobody to be repaired from, so it is neither quarantined nor stalled.
 *
 * Format: docs/formats/quarantine.md.
 */
import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import {
  type Environment,
  KvsError,
  Mutex,
  assert,
  ignoreFailure,
  isKvsError,
  readFullyAt,
  withoutCode,
} from "@kvs/env/internal";
import { type LeaderHint, notLeader, protocolError } from "@kvs/protocol/internal";
import { type Store, isStoreDamage, removeTree, replaceFile } from "@kvs/txn/internal";
import { type NodeFile } from "./membership/node-file.ts";

const QUARANTINE_FILE = "quarantine";
/** The reason is part of every refusal, so it is cut to this many characters. */
const REASON_LENGTH_MAX = 300;
const UNKNOWN_REASON = "the reason is not recorded";

export class StoreCondition {
  /** Whether the node is quarantined or stalled. It is a field because every request tests it. */
  isWithdrawn = false;
  /** How often the node has withdrawn. A cursor from before a withdrawal must not go on after it. */
  withdrawalCount = 0;
  /** Whether damage keeps the node from applying commits, so that it waits for a repair. */
  isStalled = false;
  /** The first damage that the node has met in its present store. */
  damage: KvsError | undefined;
  readonly #environment: Environment;
  readonly #file: NodeFile;
  readonly #listeners = new Set<() => void>();
  readonly #saving = new Mutex();
  #reason: string | undefined;
  #isSaved = true;

  private constructor(environment: Environment, file: NodeFile, reason: string | undefined) {
    this.#environment = environment;
    this.#file = file;
    this.#reason = reason;
    this.#update();
  }

  /** @throws {KvsError} errors of the disk. */
  static async open(environment: Environment, file: NodeFile): Promise<StoreCondition> {
    const reason = await readReason(environment, file.pathOf(QUARANTINE_FILE));
    return new StoreCondition(environment, file, reason);
  }

  get isQuarantined(): boolean {
    return this.#reason !== undefined;
  }

  /** Why the node serves no data; `undefined` if it does. */
  get whyWithdrawn(): string | undefined {
    if (this.#reason !== undefined) return `this node is quarantined (${this.#reason})`;
    return this.isStalled ? `this node's store is damaged (${this.damage!.code})` : undefined;
  }

  /** The error that sends a client of any release to another node. */
  refusal(leader?: LeaderHint): KvsError {
    const cause = this.whyWithdrawn ?? "this node was out of service during the request";
    const message = `${cause}; use another node, and see: kvsctl cluster repair`;
    return protocolError("NOT_LEADER", message, { details: notLeader(leader).details });
  }

  /** Calls `listener` synchronously after each change. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** @throws {KvsError} `BAD_OPTION` on a single server. */
  async quarantine(reason: string): Promise<void> {
    if (!this.#hasOtherCopies) {
      const message = "a single server has no other copy of its data; restore a backup instead";
      throw protocolError("BAD_OPTION", message);
    }
    if (!this.isQuarantined) this.#setReason(reason.slice(0, REASON_LENGTH_MAX).toWellFormed());
    await this.save();
  }

  async release(): Promise<void> {
    if (this.isQuarantined) this.#setReason(undefined);
    await this.save();
  }

  /** Records the damage that an error reveals. Returns true if another node could repair it. */
  noteDamage(error: unknown): boolean {
    const damage = damageIn(error);
    if (damage === undefined) return false;
    if (this.damage === undefined) {
      this.damage = damage;
      this.#log("error", "this node's store is damaged", damage.message);
      this.#update();
    }
    return this.#hasOtherCopies;
  }

  /** Like `noteDamage`, but also withdraws the node. Returns whether it now waits for a repair. */
  stall(error: unknown): boolean {
    if (!this.noteDamage(error)) return false;
    if (this.isStalled) return true;
    this.isStalled = true;
    this.#log(
      "error",
      "this node is out of service until it is repaired: run kvsctl cluster repair",
      this.damage!.message,
    );
    this.#update();
    return true;
  }

  /** Clears the damage and the stall. Call it when a new store has replaced the damaged one. */
  forgetDamage(): void {
    this.damage = undefined;
    this.isStalled = false;
    this.#update();
  }

  /**
   * Retries a failed `save`, and checks for damage that the store's own work, such as its vacuum,
   * reports only by a counter. Call it about once a second.
   */
  poll(store: Store): void {
    if (!this.#isSaved && !this.#saving.isHeld) void this.save();
    if (this.damage !== undefined || store.stats().pager.quarantinedPages === 0) return;
    const message = `a page of the store in ${this.#file.statePath} is damaged; find it with: kvsctl cluster verify`;
    this.noteDamage(new KvsError("PAGER_CORRUPT_PAGE", message, { outcome: "none" }));
  }

  /** Adds advice to the error with which a damaged store has failed to open. */
  explainOpening(error: unknown): unknown {
    const damage = isKvsError(error, "WAL_DAMAGED") ? error : damageIn(error);
    if (damage === undefined || !this.#hasOtherCopies) return error;
    const message =
      `${withoutCode(damage)}. This node cannot start, but other nodes have the data. ` +
      "Move its data directory aside, and start it with an empty one. " +
      "If it is a cluster member, remove it from the cluster, and rejoin it with a token from kvsctl cluster add";
    return new KvsError(damage.code, message, {
      outcome: "none",
      details: damage.details,
      cause: error,
    });
  }

  /** Brings the file up to date, if the disk allows it (invariant 1). */
  save(): Promise<void> {
    const { disk } = this.#environment;
    const [directory, path] = [this.#file.pathOf(""), this.#file.pathOf(QUARANTINE_FILE)];
    const write = async (): Promise<void> => {
      if (this.#isSaved) return;
      const reason = this.#reason;
      // An empty file counts too, and most full disks still have room for one.
      if (reason !== undefined) await (await disk.open(path, { create: true })).close();
      else await removeTree(disk, path);
      await disk.syncDirectory(directory);
      if (reason !== undefined)
        await replaceFile(this.#environment, directory, path, encodeUtf8(reason));
      this.#isSaved = reason === this.#reason;
    };
    return this.#saving.run(write).catch(ignoreFailure);
  }

  get #hasOtherCopies(): boolean {
    const { members, follower } = this.#file;
    return follower !== undefined || members.length > 1;
  }

  #setReason(reason: string | undefined): void {
    if (reason === undefined) this.#log("info", "this node's quarantine has ended", this.#reason!);
    else this.#log("error", "this node is quarantined", reason);
    this.#reason = reason;
    this.#isSaved = false;
    this.#update();
  }

  #update(): void {
    assert(!this.isStalled || this.damage !== undefined, "only damage stalls a node");
    const isWithdrawn = this.isQuarantined || this.isStalled;
    if (isWithdrawn && !this.isWithdrawn) this.withdrawalCount++;
    this.isWithdrawn = isWithdrawn;
    for (const listener of this.#listeners) listener();
  }

  #log(level: "info" | "error", message: string, reason: string): void {
    this.#environment.trace.event(level, "server.repair", message, { reason });
  }
}

/** Returns the damage behind an error. A poisoned store names it as the cause of its errors. */
function damageIn(error: unknown): KvsError | undefined {
  if (!isKvsError(error)) return undefined;
  if (error.code === "TXN_POISONED") return damageIn(error.cause);
  return isStoreDamage(error) && !isTransient(error) ? error : undefined;
}

/** Whether a read that has failed in this way may succeed the next time. */
export function isTransient({ code }: KvsError): boolean {
  return code === "DISK_IO" || code === "PAGER_KEY_UNKNOWN";
}

async function readReason({ disk }: Environment, path: string): Promise<string | undefined> {
  if ((await disk.stat(path)) === undefined) return undefined;
  const file = await disk.open(path, { readOnly: true });
  try {
    const bytes = new Uint8Array(3 * REASON_LENGTH_MAX);
    return decodeUtf8(bytes.subarray(0, await readFullyAt(file, bytes, 0))) || UNKNOWN_REASON;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return UNKNOWN_REASON;
  } finally {
    await file.close();
  }
}
