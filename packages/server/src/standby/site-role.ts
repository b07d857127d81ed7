import { type Environment, type Timer, isKvsError, scheduleUpkeep } from "@kvs/env/internal";
import { type NodeFile } from "../replication/membership/node-file.ts";
import { FIRST_EPOCH, type NextRole } from "../timelines/site-record.ts";
import { type NetworkTls } from "../tls/network-tls.ts";
import { type OtherSite } from "./other-site.ts";
import { type SiteControl } from "./site-control.ts";

/** A node's part in its site, for as long as the node is open in one role. */
export interface SiteRole extends SiteControl {
  /** Stops its work. Call it before the node closes. */
  close(): Promise<void>;
}

/** What both roles get from the loop that opens them. */
export interface RoleDependencies {
  /** The environment in which this node connects to other nodes. */
  readonly environment: Environment;
  readonly tls: NetworkTls | undefined;
  readonly otherSite: OtherSite | undefined;
  /** Closes the node and opens it in the role that its file names. */
  readonly reopen: () => void;
}

/** The role that a node has saved as its next one, or else the one that it has. */
export function roleIn(file: NodeFile): NextRole {
  const { clusterId, nodeId } = file.identity!;
  return (
    file.nextRole ?? { clusterId, nodeId, members: file.members, site: file.site ?? FIRST_EPOCH }
  );
}

/** Runs a step again and again, one at a time. */
export class Repeating {
  readonly #environment: Environment;
  readonly #step: () => Promise<number>;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #isClosed = false;

  /**
   * @param step Returns the pause before its next run, in milliseconds. If it throws a `KvsError`, the pause is one
   *   second.
   */
  constructor(environment: Environment, step: () => Promise<number>) {
    this.#environment = environment;
    this.#step = step;
    this.#schedule(0);
  }

  /** Runs the step soon, unless it is running. */
  hurry(): void {
    if (this.#running === undefined) this.#schedule(0);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#running;
  }

  #schedule(delayMs: number): void {
    if (this.#isClosed) return;
    this.#timer?.cancel();
    this.#timer = scheduleUpkeep(this.#environment.clock, delayMs, () => {
      this.#running = this.#run();
    });
  }

  async #run(): Promise<void> {
    const pauseMs = await this.#step().catch((error: unknown) => {
      if (!isKvsError(error)) throw error;
      const fields = { error: error.message };
      this.#environment.trace.event(
        "debug",
        "server.standby",
        "a periodic status check was aborted",
        fields,
      );
      return 1000;
    });
    this.#running = undefined;
    this.#schedule(pauseMs);
  }
}
