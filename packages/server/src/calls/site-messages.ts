/** The messages of the call `site`. Format: docs/formats/standby.md. */
import { type Timestamp } from "@kvs/txn";
import { type Position } from "../timelines/history.ts";
import { type NextRole, type Promotion } from "../timelines/site-record.ts";

export interface SiteMessage {
  readonly from: PeerState;
  /** What the receiver must show to follow the sender. */
  readonly secret?: string | undefined;
  readonly request: PeerRequest;
}

export interface PeerState {
  readonly name: string;
  readonly diskId?: string | undefined;
  /** The role that the node has, or has saved as its next one. */
  readonly role: NextRole;
  /** Of a primary: whether it takes writes, as opposed to being fenced or waiting for its founders. */
  readonly isActive?: boolean | undefined;
  /** Of a standby. */
  readonly position?: Position | undefined;
  /** Of a standby: as `TimelinesNote.isAheadOfSource`. */
  readonly isAheadOfSource?: boolean | undefined;
  /** Of a standby: as `Puller.divergedTimeline`. */
  readonly divergedTimeline?: string | undefined;
  /** Of a standby: whether it has the primary's commits for the others, or will have them after its copy. */
  readonly feed?: "ready" | "soon" | "none" | undefined;
  /** Of a standby: the fork to which it is catching up. */
  readonly catchUpTs?: Timestamp | undefined;
  /** Of a standby that catches up by a copy. */
  readonly copy?:
    | { readonly copiedBytes: number; readonly totalBytes?: number | undefined }
    | undefined;
  /** Of a standby: as `StoreCondition.isWithdrawn`. */
  readonly isWithdrawn?: boolean | undefined;
  /** Of a standby: what keeps it from accepting a promotion. */
  readonly obstacle?: string | undefined;
}

export type PeerRequest =
  | { readonly type: "state" | "discard" }
  | (Ballot & { readonly type: "promise" })
  /** In a trial the node only goes to the fork. One that does not know trials accepts, which is safe. */
  | (Ballot & {
      readonly type: "accept";
      readonly promotion: Promotion;
      readonly isTrial?: boolean | undefined;
    })
  | (Ballot & { readonly type: "cancel"; readonly fenceTs: Timestamp });

interface Ballot {
  readonly epoch: number;
  readonly ballot: number;
}

/** The state of a node after it has handled a request. */
export interface PeerAnswer extends PeerState {
  readonly isGranted: boolean;
}
