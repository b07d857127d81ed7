/**
 * What a service replicates beside its user's state: the members' addresses, and which of their commands were applied.
 *
 * 1. A node has one session: that of the process that runs it now. A session replaces only the one that it names, so a late
 *    entry of a dead process changes nothing.
 * 2. A session's batches are applied in order, each at most once. One number per node therefore detects all duplicates.
 * 3. A batch may skip earlier ones that its process has given up. Those are never applied afterwards.
 * 4. An id belongs to one folder for ever, because a node with an empty folder has forgotten its votes.
 * 5. The first session gives the group its origin. A group that is founded again with empty folders gets another one, although
 *    its ids, terms and indexes may be the same.
 *
 * Source: Ongaro's dissertation, §6.3.
 */
import { type KvsError } from "@kvs/env";

import { type Configuration, membersOf } from "../core/configuration.ts";
import { type NodeId } from "../core/ids.ts";
import { type AdmitEntry, type CommandsHeader, type OpenSessionEntry } from "./entries.ts";
import { idInUse, removed } from "./service-error.ts";

export interface MemberRecord {
  readonly folder: number;
  readonly address: string;
  /** 0 before the node's first start. */
  readonly session: number;
  /** The last batch of the session that was applied. */
  sequence: number;
}

/** The stored form of the table. */
export interface TableContent {
  readonly records: Map<NodeId, MemberRecord>;
  /** The members of the last configuration that was applied. */
  members: readonly NodeId[];
  readonly removed: Set<NodeId>;
  /** Rule 5. It is 0 before the first session. */
  origin: number;
}

export class MemberTable {
  content: TableContent = { records: new Map(), members: [], removed: new Set(), origin: 0 };

  recordOf(node: NodeId): MemberRecord | undefined {
    return this.content.records.get(node);
  }

  /** Why the node with this folder may not take part, if there is a reason. */
  refusalOf(node: NodeId, folder: number): KvsError | undefined {
    if (this.content.removed.has(node)) return removed(node);
    return (this.recordOf(node)?.folder ?? folder) === folder ? undefined : idInUse(node);
  }

  /** Whether the batch is the next of its session. If so, it counts as applied from now on. */
  takeBatch({ node, session, sequence, after }: CommandsHeader): boolean {
    const record = this.recordOf(node);
    if (record?.session !== session) return false;
    if (sequence <= record.sequence || after > record.sequence) return false;
    record.sequence = sequence;
    return true;
  }

  openSession({ node, folder, address, session, previous }: OpenSessionEntry): void {
    if (this.refusalOf(node, folder) !== undefined) return;
    if ((this.recordOf(node)?.session ?? 0) !== previous) return;
    this.content.records.set(node, { folder, address, session, sequence: 0 });
    this.content.origin ||= session;
  }

  admit({ node, folder, address }: AdmitEntry): void {
    if (this.refusalOf(node, folder) !== undefined) return;
    const record = this.recordOf(node);
    // A member without a record is a founder that has not started yet.
    if (record === undefined && this.content.members.includes(node)) return;
    this.content.records.set(node, { folder, session: 0, sequence: 0, ...record, address });
  }

  configure(configuration: Configuration): void {
    const { content } = this;
    const members = membersOf(configuration);
    for (const node of content.members) {
      if (members.includes(node)) continue;
      content.records.delete(node);
      content.removed.add(node);
    }
    content.members = members;
  }
}
