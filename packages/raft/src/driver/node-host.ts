import { type Clock, type Random, type Trace, type TurnBudget } from "@kvs/env";

import { type NodeId } from "../core/ids.ts";
import { type Message } from "../core/message.ts";
import { type RaftSettings } from "../core/raft-options.ts";
import { type EntryMemory } from "./entry-memory.ts";
import type { RaftNode } from "./raft-node.ts";
import type { LeaseClock } from "./read-by-lease.ts";

/** The services that a `RaftNode` needs from its host process. `MultiRaft` provides them. */
export interface NodeHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly trace: Trace;
  readonly leaseClock: LeaseClock;
  /**
   * A lightweight random number generator, from which each core draws its own numbers. It is not
   * suitable for secrets.
   */
  readonly random: Random;
  readonly budget: TurnBudget;
  /** Tracks the memory used by the entries of all groups. */
  readonly memory: EntryMemory;
  /**
   * A cache from partial settings to complete settings, so that replicas with the same settings
   * share one object.
   */
  readonly settings: Map<Partial<RaftSettings> | undefined, RaftSettings>;
  /** Queues a message, which is sent at the end of this turn of the event loop. */
  send(message: Message): void;
  /** Returns why a peer is unreachable, or `undefined` if no problem is known. */
  problemWith(peer: NodeId): string | undefined;
  /** Schedules a call of `node.turn`, later in this turn of the event loop or in the next. */
  wake(node: RaftNode): void;
  closed(node: RaftNode): void;
}
