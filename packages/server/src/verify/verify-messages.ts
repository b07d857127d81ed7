/** What a verification stores and sends. All of it is JSON, with keys and hashes in hexadecimal. Format: docs/formats/verify.md. */
import { encodeUtf8 } from "@kvs/codec/internal";
import {
  type IndexFinding,
  type RowDifference,
  type RowPlace,
  type VerifiedCopy,
  type VerifyReport,
} from "@kvs/protocol";
import * as z from "zod/mini";
import { readMessage } from "../calls/admit.ts";

/** The parts of one step of rows. */
export const PARTS_MAX = 256;
/** The damaged pages of a copy, and the findings about indexes, that a report lists. */
export const LISTED_MAX = 100;

export interface Position {
  readonly tree: number;
  readonly key: string;
}

export type Task =
  | { readonly type: "pages"; readonly from: number; readonly count: number }
  | {
      readonly type: "rows";
      readonly after?: Position | undefined;
      readonly partBytes: number;
      readonly partsMax: number;
    }
  | { readonly type: "indexes"; readonly from: number; readonly bytesMax: number }
  | Action;

/** A task that changes a node. The node takes it only from its leader's answer, because a row may be old or inherited. */
export type Action =
  | { readonly type: "quarantine" }
  | { readonly type: "release" }
  | {
      readonly type: "repair";
      readonly runId: string;
      readonly sources?: readonly string[] | undefined;
      readonly secret?: string | undefined;
    };

export function isAction(task: Task): task is Action {
  return task.type === "quarantine" || task.type === "release" || task.type === "repair";
}

export interface Step {
  /** Random, so only a reader of the commit stream knows it. */
  readonly id: string;
  readonly task: Task;
  /** The ids of the copies that take the step. */
  readonly copies: readonly string[];
  /** 0 for full speed. */
  readonly bytesPerSecond: number;
}

export interface Part {
  readonly last: Position;
  readonly rowCount: number;
  readonly bytes: number;
  readonly hash: string;
}

export type Outcome =
  | {
      readonly type: "pages";
      readonly damaged: readonly number[];
      readonly damagedCount: number;
      readonly readCount: number;
      readonly isEnd: boolean;
    }
  /** `place` describes the row of a step that asks for only one. */
  | {
      readonly type: "rows";
      readonly parts: readonly Part[];
      readonly isEnd: boolean;
      readonly place?: RowPlace | undefined;
    }
  | {
      readonly type: "indexes";
      readonly findings: readonly IndexFinding[];
      readonly bytes: number;
      readonly next?: number | undefined;
    }
  | { readonly type: Action["type"]; readonly oldFilesPath?: string | undefined }
  | Failure;

/** A `missed` step may succeed if it is ordered again. */
export interface Failure {
  readonly type: "missed" | "damaged" | "failed";
  readonly reason: string;
}

/** A standby, by its own cluster id and the names of its nodes. */
export interface Site {
  readonly id: number;
  readonly names: readonly string[];
}

/** Whether the leader's list has this standby, with its present nodes. */
export function listsSite(sites: readonly Site[], site: Site): boolean {
  return sites.some(({ id, names }) => id === site.id && names.join() === site.names.join());
}

/** What a node tells the leader. */
export interface NodeReport {
  readonly name: string;
  /** Only from a standby node. */
  readonly site?: Site | undefined;
  readonly timeline?: string | undefined;
  /** Changes when the node replaces its store. It ends with "-0" until the first replacement. */
  readonly store: string;
  readonly isQuarantined: boolean;
  readonly isStalled: boolean;
  /** The code of the damage that the node has met by itself. */
  readonly damage?: string | undefined;
  /** Whether something other than a read replica reads this node's commit stream. */
  readonly feedsStandby: boolean;
  /** Changes while the node applies commits, or takes a copy. */
  readonly advance: number;
  readonly stepId?: string | undefined;
  readonly doneBytes: number;
  readonly outcome?: Outcome | undefined;
}

export interface LeaderReply {
  /** Whether the leader still waits for the reported step. */
  readonly isAwaited: boolean;
  readonly isHurried: boolean;
  /** A step with an action for this node. */
  readonly step?: Step | undefined;
}

/** Standby nodes may have the names of the primary's nodes, so their ids include the site. */
export function copyId(name: string, site: Site | undefined): string {
  return site === undefined ? name : `${site.id}/${name}`;
}

/** A report calls a standby node by the first of these names that no other node has. */
export function reportedNames(name: string, site: Site): string[] {
  return [name, `standby.${name}`, `standby-${site.id}.${name}`];
}

/** What a run knows of one copy. A copy without a `state` has agreed in every step so far. */
export interface RunCopy {
  readonly id: string;
  readonly name: string;
  readonly kind: VerifiedCopy["kind"];
  rowsRead: number;
  pagesRead: number;
  store?: string;
  state?: VerifiedCopy["state"];
  reason?: string;
  difference?: RowDifference;
  damagedPages?: readonly number[];
  damagedPageCount?: number;
  isQuarantined?: true | undefined;
  isStalled?: true | undefined;
  /** It has been told to stop serving. It may have done so even if it never answered. */
  isToldToStop?: true;
  /** It gets no further step, so a dead node costs one timeout. */
  isAbsent?: true;
  /** It has departed from the others in a part, or at one version of a row, and the difference is not confirmed yet. */
  doubt?: "part" | "row" | undefined;
  /** It has departed from a majority, so the fault of another copy cannot explain its doubt. */
  isOutvoted?: true;
}

/** A store that is no longer a fresh copy: see fresh-copies.ts. */
interface ConfirmedStore {
  readonly id: string;
  readonly store: string;
}

/** One pass over all copies. A repair has one before it and one after it. */
export interface Pass {
  readonly copies: readonly RunCopy[];
  /** Absent in a pass that an early release stored. */
  confirmed?: readonly ConfirmedStore[] | undefined;
  phase: "pages" | "rows" | "indexes" | "end";
  doneBytes: number;
  /** The next page, or the next space whose indexes are checked. */
  from: number;
  /** The rows up to here are compared. */
  after?: Position | undefined;
  /** The size of the parts while a difference is narrowed down; 0 for a vote on one row. */
  narrowBytes?: number | undefined;
  voteCount: number;
  /** The steps that have shown a difference since the last one was settled. */
  oddStepCount?: number;
  /** How many more steps may be taken for standby nodes alone. */
  standbySteps?: number;
  /** Whether some rows were seen by no majority of the voters. */
  lacksMajority?: true;
  /** Whether a copy has dropped out for a cause that another pass would not meet. */
  isSpoiled?: true;
  feedsStandby?: true;
  indexFindings: readonly IndexFinding[];
}

export interface Run {
  readonly id: string;
  readonly isScheduled: boolean;
  readonly startedMs: number;
  isHurried: boolean;
  pass: Pass;
  repeatCount: number;
  /** The names of the nodes that led while they differed. */
  wrongLeaders: readonly string[];
  /** The names of the copies that differed, in any pass, in a row that could not be named. */
  doubted?: readonly string[] | undefined;
  repair?: {
    readonly id: string;
    readonly secret: string;
    isDone?: true;
    oldFilesPath?: string | undefined;
    /** Why the node was not repaired. */
    failure?: string | undefined;
  };
}

/** The rows of the cluster's database, by key. */
export interface VerifyRows {
  readonly verifyStep: Step;
  readonly verifyRun: Run;
  readonly verifyLast: VerifyReport;
  /** The wall-clock time from which the schedule counts. */
  readonly verifySince: number;
  readonly verifySites: readonly Site[];
  readonly verifyConfirmed: readonly ConfirmedStore[];
}

/** A row with its origin. A restore, a recovery and a promotion hand rows to a cluster that they do not describe. */
export interface Stamped<Value> {
  readonly clusterId: number;
  readonly timelineCount: number;
  /** The version of the data before the write. */
  readonly version: number;
  readonly value?: Value | undefined;
}

const COUNT = z.int().check(z.nonnegative());
/** The pages of a step, or the rows of a part. No node reports nearly so many, and their sums must stay a `COUNT`. */
const SMALL_COUNT = COUNT.check(z.lte(2 ** 24));
const TEXT = z.string().check(z.maxLength(16_384));
const NAME = z.string().check(z.minLength(1), z.maxLength(300));
const HEX = TEXT.check(z.regex(/^(?:[\da-f]{2})*$/));
const FLAG = z.optional(z.literal(true));
const SOME_TEXT = z.optional(TEXT);
const POSITION = z.object({ tree: COUNT, key: HEX });
const NAMES = { database: SOME_TEXT, collection: SOME_TEXT, index: SOME_TEXT };
const PLACE = z.object({
  ...NAMES,
  space: z.enum(["documents", "index", "keys", "internal"]),
  key: SOME_TEXT,
  description: TEXT,
});
const FINDINGS = z.array(z.object({ ...NAMES, problem: TEXT })).check(z.maxLength(LISTED_MAX));
const PAGES = z.array(COUNT).check(z.maxLength(LISTED_MAX));
const SITE = z.object({ id: COUNT, names: z.array(NAME).check(z.maxLength(100)) });
const PART = z.object({ last: POSITION, rowCount: SMALL_COUNT, bytes: COUNT, hash: HEX });
const STATE = z.enum(["agrees", "differs", "damaged", "not-compared", "undecided"]);
const COPY = {
  name: TEXT,
  kind: z.enum(["voter", "learner", "read-replica", "standby"]),
  rowsRead: COUNT,
  pagesRead: COUNT,
  reason: SOME_TEXT,
  difference: z.optional(z.extend(PLACE, { kind: z.enum(["missing", "extra", "altered"]) })),
};

const STEP = z.object({
  id: NAME,
  copies: z.array(TEXT),
  bytesPerSecond: COUNT,
  task: z.union([
    z.object({ type: z.literal("pages"), from: COUNT, count: COUNT }),
    z.object({
      type: z.literal("rows"),
      after: z.optional(POSITION),
      partBytes: COUNT,
      partsMax: z.int().check(z.gte(1), z.lte(PARTS_MAX)),
    }),
    z.object({ type: z.literal("indexes"), from: COUNT, bytesMax: COUNT }),
    z.object({ type: z.enum(["quarantine", "release"]) }),
    z.object({
      type: z.literal("repair"),
      runId: NAME,
      sources: z.optional(z.array(NAME)),
      secret: SOME_TEXT,
    }),
  ]),
});

const OUTCOME = z.union([
  z.object({
    type: z.literal("pages"),
    damaged: PAGES,
    damagedCount: SMALL_COUNT,
    readCount: SMALL_COUNT,
    isEnd: z.boolean(),
  }),
  z.object({
    type: z.literal("rows"),
    parts: z.array(PART).check(z.maxLength(PARTS_MAX)),
    isEnd: z.boolean(),
    place: z.optional(PLACE),
  }),
  z.object({
    type: z.literal("indexes"),
    findings: FINDINGS,
    bytes: COUNT,
    next: z.optional(COUNT),
  }),
  z.object({ type: z.enum(["quarantine", "release", "repair"]), oldFilesPath: SOME_TEXT }),
  z.object({ type: z.enum(["missed", "damaged", "failed"]), reason: TEXT }),
]);

const NODE_REPORT = z.object({
  name: NAME,
  site: z.optional(SITE),
  timeline: z.optional(NAME),
  store: NAME,
  isQuarantined: z.boolean(),
  isStalled: z.boolean(),
  damage: z.optional(NAME),
  feedsStandby: z.boolean(),
  advance: z.number(),
  stepId: z.optional(NAME),
  doneBytes: COUNT,
  outcome: z.optional(OUTCOME),
});

const LEADER_REPLY = z.object({
  isAwaited: z.boolean(),
  isHurried: z.boolean(),
  step: z.optional(STEP),
});

const CONFIRMED = z.array(z.object({ id: TEXT, store: TEXT }));
const PASS = z.object({
  copies: z.array(
    z.object({
      ...COPY,
      id: TEXT,
      store: SOME_TEXT,
      state: z.optional(STATE),
      damagedPages: z.optional(PAGES),
      damagedPageCount: z.optional(COUNT),
      isQuarantined: FLAG,
      isStalled: FLAG,
      isToldToStop: FLAG,
      isAbsent: FLAG,
      isOutvoted: FLAG,
      doubt: z.optional(z.enum(["part", "row"])),
    }),
  ),
  confirmed: z.optional(CONFIRMED),
  phase: z.enum(["pages", "rows", "indexes", "end"]),
  doneBytes: z.number(),
  from: COUNT,
  after: z.optional(POSITION),
  narrowBytes: z.optional(COUNT),
  voteCount: COUNT,
  oddStepCount: z.optional(COUNT),
  standbySteps: z.optional(COUNT),
  lacksMajority: FLAG,
  isSpoiled: FLAG,
  feedsStandby: FLAG,
  indexFindings: FINDINGS,
});

const RUN_HEAD = { id: NAME, isScheduled: z.boolean(), startedMs: z.number() };
const ROWS = {
  verifyStep: STEP,
  verifySince: z.number(),
  verifySites: z.array(SITE),
  verifyConfirmed: CONFIRMED,
  verifyRun: z.object({
    ...RUN_HEAD,
    isHurried: z.boolean(),
    pass: PASS,
    repeatCount: COUNT,
    wrongLeaders: z.array(NAME),
    doubted: z.optional(z.array(TEXT)),
    repair: z.optional(
      z.object({
        id: TEXT,
        secret: NAME,
        isDone: FLAG,
        oldFilesPath: SOME_TEXT,
        failure: SOME_TEXT,
      }),
    ),
  }),
  verifyLast: z.object({
    ...RUN_HEAD,
    endedMs: z.number(),
    verdict: z.enum(["ok", "failed", "incomplete"]),
    progress: z.object({ phase: NAME, doneBytes: z.number(), estimatedBytes: z.number() }),
    copies: z.array(
      z.object({
        ...COPY,
        state: STATE,
        isLeader: z.boolean(),
        hasLedWhileWrong: FLAG,
        isQuarantined: z.boolean(),
        damagedPages: PAGES,
        damagedPageCount: COUNT,
        oldFilesPath: SOME_TEXT,
      }),
    ),
    indexFindings: FINDINGS,
    backup: z.optional(z.object({ lastProofMs: z.optional(z.number()) })),
    advice: z.array(z.string()),
  }),
};

export function encodeJson(value: object): Uint8Array {
  return encodeUtf8(JSON.stringify(value));
}

/** Like the other readers here, it returns `undefined` for malformed input. */
export function readNodeReport(bytes: Uint8Array): NodeReport | undefined {
  return readMessage("json", NODE_REPORT, bytes) as NodeReport | undefined;
}

export function readLeaderReply(bytes: Uint8Array): LeaderReply | undefined {
  return readMessage("json", LEADER_REPLY, bytes);
}

export function readRow<Key extends keyof VerifyRows>(
  key: Key,
  text: string,
): Stamped<VerifyRows[Key]> | undefined {
  const stamp = { clusterId: COUNT, timelineCount: COUNT, version: COUNT };
  const schema = z.object({ ...stamp, value: z.optional<z.ZodMiniType>(ROWS[key]) });
  return readMessage("json", schema, encodeUtf8(text)) as Stamped<VerifyRows[Key]> | undefined;
}

/** The file of a single server has the texts of rows, by key. */
export function readRowFile(bytes: Uint8Array): Map<string, string> {
  return new Map(Object.entries(readMessage("json", z.record(NAME, z.string()), bytes) ?? {}));
}
