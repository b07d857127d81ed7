/**
 * The requests that switch between a primary and its standby. None counts as a write: each can be repeated, and a standby
 * has no sessions that could number it.
 */
import * as z from "zod/mini";
import { type AnswerFormat, FLAG, NOTHING, NUMBER } from "./answer-formats.ts";
import { MEMBERS_BYTES_MAX } from "../base/limits.ts";
import { MessageSchema, countSchema, objectSchema } from "../wire/message.ts";
import type { RequestRows } from "./request-row.ts";

const ROLES = ["primary", "fenced", "standby"] as const;
const STATES = [
  "active",
  "conflict",
  "waiting",
  "connecting",
  "copying",
  "following",
  "outdated",
  "promoting",
  "diverged",
] as const;

/** The role of a node's site, as that node sees it. */
export interface StandbyStatus {
  /** The name of the node that responded. */
  readonly nodeName: string;
  /** The role of the site. A `fenced` cluster is a former primary that refuses writes. */
  readonly role: (typeof ROLES)[number];
  /**
   * The state of the node.
   *
   * - A primary is `active`, or in `conflict` with another primary.
   * - A fenced cluster is `waiting` for a promotion.
   * - A standby is `connecting`, `copying`, `following` or `promoting`. It is `outdated` if its
   *   software is too old for the data.
   * - A node with commits that the primary lacks is `diverged`.
   */
  readonly state: (typeof STATES)[number];
  /** The version of the node's newest commit. */
  readonly version: number;
  /**
   * The timelines of the node's data, oldest first. `forkTs` is the last commit of the preceding
   * timeline.
   */
  readonly history: readonly {
    readonly id: string;
    readonly forkTs: number;
    /**
     * The timelines that this timeline supersedes, although they are not in its history. Their
     * primaries have been replaced.
     */
    readonly replaces?: readonly string[] | undefined;
  }[];
  /** The URL of `--standby-of`, without credentials. */
  readonly otherSite?: string | undefined;
  /** How far a standby's data is behind the primary. */
  readonly lagMs?: number | undefined;
  /** The last commit that the node shares with the primary, if the node has later commits. */
  readonly forkVersion?: number | undefined;
  /** What is wrong, and what to do. */
  readonly cause?: string | undefined;
  /**
   * The ids of the data directories of a standby's nodes. They identify the standby in a request to
   * fence the primary.
   */
  readonly disks?: readonly string[] | undefined;
  /** The progress of a `promoting` node while it fetches the commits that it lacks. */
  readonly catchUp?: CatchUpProgress | undefined;
}

/** The progress of a standby node toward the commit at which it will be promoted. */
export interface CatchUpProgress {
  /** The commit that the node must reach. */
  readonly version: number;
  /** The number of bytes received, if the node needs a full copy of the data. */
  readonly copiedBytes?: number | undefined;
  /** The approximate size of the full copy, if the source reports it. */
  readonly totalBytes?: number | undefined;
}

/** The result of a promotion. */
export interface PromotionResult {
  /** The id of the timeline that the promotion starts. */
  readonly timeline: string;
  /** The version of the last commit that the new primary received from the old primary. */
  readonly forkVersion: number;
  /** Whether the old primary was fenced at `forkVersion`, so that no commit was lost. */
  readonly isPlanned: boolean;
}

/** Identifies the standby to be promoted, in a request to fence the primary (stop its writes). */
export interface FenceRequest {
  /**
   * The newest timeline in the standby's history. A primary on a different timeline refuses the
   * request.
   */
  readonly timeline: string;
  /** The ids of the data directories of the standby's nodes, as in `StandbyStatus.disks`. */
  readonly disks: readonly string[];
}

export type StandbyRequest =
  | { readonly type: "standbyStatus" }
  /** `isBack` is for a fenced cluster, so that a repeated request that reaches the other site has no effect there. */
  | { readonly type: "promote"; readonly isForced: boolean; readonly isBack: boolean }
  | { readonly type: "fence"; readonly standby: FenceRequest }
  | {
      readonly type: "cancelPromotion";
      readonly fenceVersion: number;
      readonly disks: readonly string[];
    }
  | { readonly type: "discardDiverged" };

export interface StandbyAnswers {
  readonly standbyStatus: StandbyStatus;
  readonly promote: PromotionResult;
  /** The version of the fence, which is the primary's last commit. */
  readonly fence: number;
  readonly cancelPromotion: undefined;
  /** Whether there was anything to discard. */
  readonly discardDiverged: boolean;
}

const LIMITS = { maxBytes: MEMBERS_BYTES_MAX };
/** One for each node of the largest cluster. */
function disksSchema(): z.ZodMiniType<string[]> {
  return z.array(z.string().check(z.maxLength(64))).check(z.maxLength(100));
}

const STATUS = new MessageSchema<StandbyStatus>("the standby status", LIMITS, () => ({
  nodeName: z.string(),
  role: z.enum(ROLES),
  state: z.enum(STATES),
  version: countSchema(),
  history: z.array(
    objectSchema<StandbyStatus["history"][number]>({
      id: z.string(),
      forkTs: countSchema(),
      replaces: z.optional(z.array(z.string())),
    }),
  ),
  otherSite: z.optional(z.string()),
  lagMs: z.optional(countSchema()),
  forkVersion: z.optional(countSchema()),
  cause: z.optional(z.string()),
  disks: z.optional(disksSchema()),
  catchUp: z.optional(
    objectSchema<CatchUpProgress>({
      version: countSchema(),
      copiedBytes: z.optional(countSchema()),
      totalBytes: z.optional(countSchema()),
    }),
  ),
}));

const RESULT = new MessageSchema<PromotionResult>("the result of a promotion", LIMITS, () => ({
  timeline: z.string(),
  forkVersion: countSchema(),
  isPlanned: z.boolean(),
}));

const FENCE = new MessageSchema<FenceRequest>("a fence", LIMITS, () => ({
  timeline: z.string().check(z.maxLength(64)),
  disks: disksSchema(),
}));

const CANCEL = new MessageSchema<{ fenceVersion: number; disks: readonly string[] }>(
  "a canceled promotion",
  LIMITS,
  () => ({ fenceVersion: countSchema(), disks: disksSchema() }),
);

function answerOf<T extends object>(schema: MessageSchema<T>): AnswerFormat<T> {
  return {
    type: "value",
    fields: 1,
    write: (frame, answer) => frame.message(answer),
    read: (reader) => schema.read(reader.bytes()),
  };
}

export const STANDBY_ROWS: RequestRows<{
  standbyStatus: 110;
  promote: 111;
  fence: 112;
  cancelPromotion: 113;
  discardDiverged: 114;
}> = {
  standbyStatus: {
    code: 110,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: { recorded: "ifDenied" }, // the other site asks every few seconds
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "standbyStatus" }),
    answer: answerOf(STATUS),
  },
  promote: {
    code: 111,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: {
      facts: ({ isForced }) => ({ force: isForced }),
      result: ({ forkVersion, isPlanned }) => ({ version: forkVersion, planned: isPlanned }),
    },
    isLong: true,
    fields: 2,
    write(frame, { isForced, isBack }) {
      frame.bool(isForced);
      frame.bool(isBack);
    },
    read: (reader) => ({ type: "promote", isForced: reader.bool(), isBack: reader.bool() }),
    answer: answerOf(RESULT),
  },
  fence: {
    code: 112,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: { result: (version) => ({ version }) },
    fields: 1,
    write: (frame, { standby: { timeline, disks } }) => frame.message({ timeline, disks }),
    read: (reader) => ({ type: "fence", standby: FENCE.read(reader.bytes()) }),
    answer: NUMBER,
  },
  cancelPromotion: {
    code: 113,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server", operation: "fence" }],
    audit: { facts: ({ fenceVersion }) => ({ version: fenceVersion }) },
    fields: 1,
    write: (frame, { fenceVersion, disks }) => frame.message({ fenceVersion, disks }),
    read: (reader) => ({ type: "cancelPromotion", ...CANCEL.read(reader.bytes()) }),
    answer: NOTHING,
  },
  discardDiverged: {
    code: 114,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: { result: (hasChanged) => ({ changed: hasChanged }) },
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "discardDiverged" }),
    answer: FLAG,
  },
};
