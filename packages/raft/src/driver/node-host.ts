import { type Clock, type Random, type TurnBudget } from "@kvs/env";

import { type NodeId } from "../core/ids.ts";
import { type Message } from "../core/message.ts";
import { type RaftSettings } from "../core/raft-options.ts";
import { type EntryMemory } from "./entry-memory.ts";
import type { RaftNode } from "./raft-node.ts";
import type { LeaseClock } from "./read-by-lease.ts";

/** What a node needs of the process that hosts it: `MultiRaft`. */
export interface NodeHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly leaseClock: LeaseClock;
  /** For the cores: each draws numbers of its own. Small, and no secret. */
  readonly random: Random;
  readonly budget: TurnBudget;
  /** Of all groups together. */
  readonly memory: EntryMemory;
  /** Settings as replicas are given them, filled in: those of equal settings share one object. */
  readonly settings: Map<Partial<RaftSettings> | undefined, RaftSettings>;
  /** Sends at the end of this turn. */
  send(message: Message): void;
  /** As in `RaftTransport`. */
  problemWith(peer: NodeId): string | undefined;
  /** Calls `turn` later in this turn, or in the next. */
  wake(node: RaftNode): void;
  closed(node: RaftNode): void;
}
