/** What `node.json` says about the role of a node's site. promotion.ts has the protocol. Format: docs/formats/standby.md. */
import { type Founder, type NodeRecord } from "@kvs/protocol";
import { type Timestamp } from "@kvs/txn";
import { type History } from "./history.ts";

/** Everything on which the nodes of a standby must agree before they found a cluster. */
export interface Promotion {
  readonly clusterId: number;
  /** The timelines of the new cluster. The last one is the timeline that the promotion begins. */
  readonly history: History;
  /** The last commit that the new cluster takes over. */
  readonly forkTs: Timestamp;
  /** Whether that commit is the primary's fence. */
  readonly isPlanned: boolean;
  /** Whether that commit is one that the primary lost when its files were replaced by older ones. */
  readonly isAheadOfSource?: boolean | undefined;
  /** The first voters, also those that are down. */
  readonly members: readonly NodeRecord[];
  /** The disk id of each node. Only a node with that very data directory may become a member. */
  readonly founders: readonly Founder[];
}

/** A cluster that the site's nodes have left in order to become a standby. */
export interface Departure {
  readonly clusterId: number;
  /** The timeline on which it was fenced. */
  readonly timeline: string;
  /** Whether a node may drop commits that the other site lacks. */
  readonly mayDiscard: boolean;
  /**
   * The other site's newest timeline at the departure. `mayDiscard` applies only to a source that has this timeline. So
   * if the other site is later recreated, or restored to an earlier time, no commit is dropped.
   */
  readonly discardsFor?: string | undefined;
}

export interface StandbyRecord {
  /** The data directories of the other nodes, as they last reported them. */
  readonly disks: readonly Founder[];
  /** The highest ballot that this node has promised. */
  readonly promised: number;
  /** The promotion that this node has accepted. While there is one, the store stays at that promotion's fork. */
  readonly accepted?: { readonly ballot: number; readonly promotion: Promotion } | undefined;
  /** This node accepts no planned promotion whose fence is at or before this timestamp. */
  readonly canceledTs: Timestamp;
  /** As `Departure.mayDiscard`. It is cleared once the store follows the other site. */
  readonly mayDiscard: boolean;
  /** As `Departure.discardsFor`. */
  readonly discardsFor?: string | undefined;
  /**
   * The other site's timelines when this site became its standby. The store itself learns them only when it first
   * follows that site.
   */
  readonly primaryHistory?: History | undefined;
}

export interface SiteRecord {
  /** How often the site has changed from primary to standby. Each epoch has at most one promotion. */
  readonly epoch: number;
  /** The latest of those changes, the newest last. */
  readonly departures: readonly Departure[];
  /** Present while the node is a standby. */
  readonly standby?: StandbyRecord | undefined;
  /** Present while the node belongs to the cluster that this promotion founded. */
  readonly promotion?: Promotion | undefined;
}

/** What a node is from its next opening on. */
export interface NextRole {
  readonly clusterId: number;
  readonly nodeId: number;
  readonly members: readonly NodeRecord[];
  readonly site: SiteRecord;
  /** Whether a promoted node discards its store, and waits for a snapshot. */
  readonly dropsStore?: boolean | undefined;
}

/** The record of a node that has never changed its role. */
export const FIRST_EPOCH: SiteRecord = { epoch: 0, departures: [] };

/** The record of a node that begins an epoch as a standby. */
export function asStandby(
  { epoch, departures }: SiteRecord,
  more: Partial<StandbyRecord> = {},
): SiteRecord {
  const standby = { disks: [], promised: 0, canceledTs: 0, mayDiscard: false, ...more };
  return { epoch, departures, standby };
}
