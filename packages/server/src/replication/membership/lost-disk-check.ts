/**
 * Stops a cluster's first node that has lost its disk and restarted as a new single server.
 *
 * That node was started without `--cluster-nodes` and `--join`, so only the other members know that
 * it is one of them. They keep dialing its address, which is what this check waits for.
 *
 * 1. A connection alone proves nothing. The node asks the dialer for its members, and must be one.
 * 2. Anybody may dial and answer, so an unauthenticated claim stops only a server with nothing to
 *    lose: one that has never been written to, or that has not served its new directory yet.
 * 3. A node certificate authenticates the claim, so with required TLS later writes do not matter.
 *    Neither do they on a server without logins, where whoever can dial may delete all data anyway.
 * 4. A directory that began with data may be a deliberate restore, so it yields only to a cluster
 *    that still has a leader.
 * 5. The verdict is stored, or each restart would serve the empty database for a moment.
 */
import { type Environment, isKvsError, sleep } from "@kvs/env";
import { type ClusterStatus, protocolError } from "@kvs/protocol/internal";
import { serverError } from "../../base/server-error.ts";
import { askNode } from "../../calls/ask-node.ts";
import { CLUSTER_DATABASE } from "./membership-store.ts";
import { type NodeFile } from "./node-file.ts";
import { isAddress } from "./peer-finder.ts";
import { type Roster } from "./roster.ts";

/** Twice the longest pause between a member's attempts to connect. */
const FIRST_WAIT_MS = 500;
/** Each dialer is asked at most once in this interval, and at most `ASKED_MAX` of them are. */
const ASK_MS = 1000;
const ASKED_MAX = 8;
/** A claim that was not repeated for this long has ended. */
const CLAIM_MS = 10_000;

export interface LostDiskCheckDependencies {
  readonly environment: Environment;
  readonly file: NodeFile;
  readonly roster: Roster;
  /** The data directory, for messages. */
  readonly path: string;
  /** Whether only the holder of a node certificate can answer this node's requests. */
  readonly arePeersAuthenticated: boolean;
  /** Lists the databases that were written to. */
  readonly databases: () => Promise<string[]>;
  /** Stops the node. */
  readonly failed: (error: unknown) => void;
}

export class LostDiskCheck {
  readonly #deps: LostDiskCheckDependencies;
  /** The checks that began since `#askedSinceMs`, by the dialer's address. */
  readonly #asked = new Map<string, Promise<void>>();
  #askedSinceMs = -Infinity;
  #firstWait: Promise<void> | undefined;
  #refusal: Error | undefined;
  /** When the node last got a claim that did not stop it. */
  #claimedMs = -Infinity;
  #needsLogin = (): boolean => true;
  #isClosed = false;

  constructor(deps: LostDiskCheckDependencies) {
    this.#deps = deps;
  }

  /** As in `SiteState`. */
  get isStandalone(): boolean {
    return this.#deps.file.isFoundedEmpty && this.#isAlone;
  }

  /** As in `ClusterControl`. */
  get isClaimed(): boolean {
    return this.#deps.environment.clock.monotonicMs() - this.#claimedMs < CLAIM_MS;
  }

  /** Holds requests back until running members have had time to connect, if the directory is new. */
  waitForMembers(needsLogin: () => boolean): void {
    this.#needsLogin = needsLogin;
    if (!this.#deps.file.isJustFounded || !this.#isAlone) return;
    this.#firstWait ??= sleep(this.#deps.environment.clock, FIRST_WAIT_MS).then(async () => {
      await Promise.all(this.#asked.values());
      this.#firstWait = undefined;
    });
  }

  /** Calls `serve` once the node may serve data. @throws {KvsError} `SHUTTING_DOWN`. */
  admit<T>(serve: () => Promise<T>): Promise<T> {
    if (this.#firstWait !== undefined) return this.#firstWait.then(() => this.admit(serve));
    if (this.#refusal === undefined) return serve();
    const message = "this node has lost its data and is stopping; try another node of the cluster";
    return Promise.reject(protocolError("SHUTTING_DOWN", message, { cause: this.#refusal }));
  }

  /** Handles a node of another cluster that has connected as if this node were its peer. */
  dialedBy(address: string): void {
    if (!this.#isAlone || this.#refusal !== undefined || !isAddress(address)) return;
    const nowMs = this.#deps.environment.clock.monotonicMs();
    if (nowMs - this.#askedSinceMs >= ASK_MS && this.#firstWait === undefined) {
      this.#asked.clear();
      this.#askedSinceMs = nowMs;
    }
    if (this.#asked.has(address) || this.#asked.size >= ASKED_MAX) return;
    this.#asked.set(address, this.#check(address).catch(this.#deps.failed));
  }

  close(): void {
    this.#isClosed = true;
  }

  get #isAlone(): boolean {
    return this.#deps.roster.members.length === 1;
  }

  async #check(address: string): Promise<void> {
    const { environment, file, roster, path } = this.#deps;
    const status = await askNode(environment, address);
    if (status === undefined || status.clusterId === roster.clusterId) return;
    const own = roster.node(roster.self);
    const member = status.members.find(
      (each) => each.hasJoined && (each.address === own?.address || each.name === own?.name),
    );
    if (member === undefined) return;
    const mustStop = await this.#mustYieldTo(status);
    if (this.#isClosed || !this.#isAlone || this.#refusal !== undefined) return;
    if (mustStop) {
      this.#refusal = startedAlone(path, address);
      await file.setClaimedBy(address);
      throw this.#refusal;
    }
    const hasLogged = this.#claimedMs > -Infinity;
    this.#claimedMs = environment.clock.monotonicMs();
    if (hasLogged) return;
    const message =
      `this node is running alone, but another cluster lists it as a member (${member.name}, according ` +
      `to ${status.nodeName} at ${address}): writes to this node do not reach that cluster. ` +
      "If the data was lost or the disk is not mounted, stop this node; " +
      "then mount the disk, or rejoin with an empty directory, --join and a token from kvsctl cluster add";
    environment.trace.event("error", "server.members", message);
  }

  /** Rules 2 to 4. */
  async #mustYieldTo({ leaderName }: ClusterStatus): Promise<boolean> {
    const { file, arePeersAuthenticated, databases } = this.#deps;
    const hasServed = this.#firstWait === undefined;
    if (!file.isFoundedEmpty) return !hasServed && leaderName !== undefined;
    if (!hasServed || arePeersAuthenticated || !this.#needsLogin()) return true;
    try {
      return (await databases()).every((name) => name === CLUSTER_DATABASE);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return false; // the dialer connects again
    }
  }
}

/** `SERVER_LOST_DATA`: the cluster of the node at `address` has claimed this single server. */
export function startedAlone(path: string, address: string): Error {
  const message =
    `the data directory ${path} was created for a new single server, but the cluster of ${address} has a ` +
    "member at this node's address, and a member must not restart without its data. If its disk is not " +
    "mounted, mount it. If the data is lost, join it as a new node, with an empty directory, --join and " +
    "a token from kvsctl cluster add. To run this directory as a separate server, use kvsctl cluster recover";
  return serverError("SERVER_LOST_DATA", message, { details: { path } });
}
