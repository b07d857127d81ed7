/**
 * The requests of a transaction across stores. api/transactions/transaction-across.ts tells the protocol, and docs/formats/across.md
 * has the stored forms.
 */
import { type AnswerFormat, NOTHING } from "./answer-formats.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import { writeTextIfAny } from "./request-fields.ts";
import type { RequestRows } from "./request-row.ts";

/** Names one attempt of a transaction across stores. Both members are 32 random hexadecimal digits. */
export interface AcrossKey {
  /** Errors about locks show it to any writer. */
  readonly id: string;
  /** Only the client, the stores and their administrators know it. It is the permission to decide the transaction. */
  readonly secret: string;
}

/** A store that takes part in a transaction. */
export interface Enlistment {
  /** 32 hexadecimal digits. A store takes a new timeline whenever it may have lost commits. */
  readonly timeline: string;
  /** Tells one running store from a copy of its files. */
  readonly engine: string;
  /** Whether other servers could ask it. */
  readonly isServer: boolean;
}

/** The decision to commit, as the home stores it. */
export interface AcrossDecision extends AcrossKey {
  /** The timelines of the participants that prepare. The first has the number 0. */
  readonly participants: readonly string[];
}

/**
 * What a store knows of a transaction.
 *
 * - `unknown`: it is on the timeline that was asked for, and has no record.
 * - `other-timeline`: it is another store, or has been restored or promoted since.
 */
export type AcrossOutcome = (typeof OUTCOMES)[number];
const OUTCOMES = ["aborted", "committed", "unknown", "other-timeline"] as const;

export type AcrossRequest =
  | { readonly type: "enlist" }
  | ({ readonly type: "recordDecision" } & AcrossDecision)
  | ({ readonly type: "askDecision"; readonly timeline: string } & AcrossKey)
  | ({
      readonly type: "applyDecision";
      readonly participant: number;
      readonly isCommit: boolean;
      /** If given, a store on any other timeline does nothing. */
      readonly timeline: string | undefined;
    } & AcrossKey)
  | ({ readonly type: "forgetDecision" } & AcrossKey)
  /** `after` is the last id of the previous answer. */
  | { readonly type: "listDecisions"; readonly after: string | undefined };

export interface AcrossAnswers {
  readonly enlist: Enlistment;
  readonly recordDecision: undefined;
  readonly askDecision: AcrossOutcome;
  readonly applyDecision: AcrossOutcome;
  readonly forgetDecision: undefined;
  /** Some decisions, in the order of their ids; none at the end. */
  readonly listDecisions: readonly AcrossDecision[];
}

const ENLISTMENT: AnswerFormat<Enlistment> = {
  type: "value",
  fields: 3,
  write(frame, { timeline, engine, isServer }) {
    frame.text(timeline);
    frame.text(engine);
    frame.bool(isServer);
  },
  read: (reader) => ({ timeline: reader.text(), engine: reader.text(), isServer: reader.bool() }),
};

const OUTCOME: AnswerFormat<AcrossOutcome> = {
  type: "value",
  fields: 1,
  write: (frame, outcome) => frame.uint(OUTCOMES.indexOf(outcome)),
  read(reader) {
    const outcome = OUTCOMES[reader.uint()];
    if (outcome === undefined) throw reader.badField("the transaction outcome must be 0 to 3");
    return outcome;
  },
};

const DECISIONS: AnswerFormat<readonly AcrossDecision[]> = {
  type: "value",
  fields: 1,
  write(frame, decisions) {
    frame.array(3 * decisions.length);
    for (const decision of decisions) writeDecision(frame, decision);
  },
  read(reader) {
    const decisions: AcrossDecision[] = [];
    for (let left = reader.array(); left >= 3; left -= 3) decisions.push(readDecision(reader));
    return decisions;
  },
};

/** Whoever may prepare may send these: without its secret, they change no transaction. */
const AS_PREPARE = {
  access: "write",
  targets: [{ scope: "anyPart", operation: "prepare" }],
} as const;

export const ACROSS_ROWS: RequestRows<{
  enlist: 55;
  recordDecision: 56;
  askDecision: 57;
  applyDecision: 58;
  forgetDecision: 59;
  listDecisions: 97;
}> = {
  enlist: {
    code: 55,
    ...AS_PREPARE,
    scope: "transaction",
    audit: { recorded: "ifDenied" },
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "enlist" }),
    answer: ENLISTMENT,
  },
  recordDecision: {
    code: 56,
    ...AS_PREPARE,
    scope: "transaction",
    audit: { facts: ({ id }) => ({ across: id }) },
    fields: 3,
    write: writeDecision,
    read: (reader) => ({ type: "recordDecision", ...readDecision(reader) }),
    answer: NOTHING,
  },
  askDecision: {
    code: 57,
    isWrite: true,
    ...AS_PREPARE,
    scope: "database",
    audit: { recorded: "ifDenied" },
    fields: 3,
    write(frame, request) {
      writeKey(frame, request);
      frame.text(request.timeline);
    },
    read: (reader) => ({ type: "askDecision", ...readKey(reader), timeline: reader.text() }),
    answer: OUTCOME,
  },
  applyDecision: {
    code: 58,
    isWrite: true,
    ...AS_PREPARE,
    scope: "database",
    audit: {
      facts: (request) => ({
        globalId: acrossGlobalId(request.id, request.participant),
        decision: request.isCommit ? "commit" : "rollback",
      }),
      result: (outcome) => ({ state: outcome }),
    },
    fields: 5,
    write(frame, request) {
      writeKey(frame, request);
      frame.uint(request.participant);
      frame.bool(request.isCommit);
      writeTextIfAny(frame, request.timeline);
    },
    read: (reader) => ({
      type: "applyDecision",
      ...readKey(reader),
      participant: reader.uint(),
      isCommit: reader.bool(),
      timeline: reader.textIfAny(),
    }),
    answer: OUTCOME,
  },
  forgetDecision: {
    code: 59,
    isWrite: true,
    ...AS_PREPARE,
    scope: "database",
    audit: { recorded: "ifDenied" },
    fields: 2,
    write: writeKey,
    read: (reader) => ({ type: "forgetDecision", ...readKey(reader) }),
    answer: NOTHING,
  },
  listDecisions: {
    code: 97,
    access: "admin",
    scope: "database",
    targets: [{ scope: "server", operation: "inDoubt" }],
    fields: 1,
    write: (frame, { after }) => writeTextIfAny(frame, after),
    read: (reader) => ({ type: "listDecisions", after: reader.textIfAny() }),
    answer: DECISIONS,
  },
};

/** The most stores of one transaction. It bounds a decision's row at 2 KiB. */
export const PARTICIPANTS_MAX = 64;

/** What a participant has prepared for a transaction across stores. */
export interface AcrossPart extends AcrossKey {
  readonly participant: number;
  /** The timelines of the home and of the participant when the transaction began. */
  readonly home: string;
  readonly timeline: string;
}

/** The id under which a participant prepares. Two databases of one store prepare under different ids. */
export function acrossGlobalId(id: string, participant: number): string {
  return `across-${id}-${participant}`;
}

/** The `coordinator` with which a participant prepares. It holds all that is needed to ask the home. */
export function acrossCoordinator({ home, timeline, secret }: AcrossPart): string {
  return `home=${home} timeline=${timeline} secret=${secret}`;
}

/** The counterpart of these two; `undefined` for a transaction that a program has prepared by itself. */
export function acrossPartOf(prepared: {
  readonly globalId: string;
  readonly coordinator: string;
}): AcrossPart | undefined {
  const named = /^across-(\w{32})-(\d\d?)$/.exec(prepared.globalId);
  const found = named && /^home=(\w+) timeline=(\w+) secret=(\w+)$/.exec(prepared.coordinator);
  if (named === null || found === null) return undefined;
  const [home, timeline, secret] = [found[1]!, found[2]!, found[3]!];
  return { id: named[1]!, participant: Number(named[2]), home, timeline, secret };
}

function writeKey(frame: FrameWriter, { id, secret }: AcrossKey): void {
  frame.text(id);
  frame.text(secret);
}

function readKey(reader: FrameReader): AcrossKey {
  return { id: reader.text(), secret: reader.text() };
}

function writeDecision(frame: FrameWriter, decision: AcrossDecision): void {
  writeKey(frame, decision);
  frame.text(decision.participants.join());
}

function readDecision(reader: FrameReader): AcrossDecision {
  const [key, list] = [readKey(reader), reader.text()];
  return { ...key, participants: list === "" ? [] : list.split(",", PARTICIPANTS_MAX + 1) };
}
