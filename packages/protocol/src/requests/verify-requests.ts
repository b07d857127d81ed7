/**
 * The requests that verify and repair the copies of a store. A run outlasts requests, connections and leaders, so a caller
 * polls it by its id, where other long work has a cursor. Clients repeat all of these requests after a lost answer.
 */
import type { VerifyReport, VerifyStatus } from "../data/verification.ts";
import { type NodeClaim, OPAQUE_ANSWER, readClaim, writeClaim } from "./follow-requests.ts";
import { documentAnswer } from "./operation-requests.ts";
import { writeTextIfAny } from "./request-fields.ts";
import type { RequestRows } from "./request-row.ts";

/** The longest that a poll waits for news: well below the timeout of a request. */
export const VERIFY_WAIT_MS = 1000;

export type VerifyRequest =
  | {
      readonly type: "verify";
      /** The run to poll. Without an id, or with one that is not known, the request joins the running run or starts one. */
      readonly runId: string | undefined;
      /** How long a poll may wait for news, up to `VERIFY_WAIT_MS`. */
      readonly waitMs: number;
    }
  | { readonly type: "verifyStatus" }
  /** Starts a run that repairs this node and then verifies, or joins the run that does so. `verify` polls it. */
  | { readonly type: "repairNode"; readonly name: string }
  | {
      readonly type: "verifyReport";
      readonly node: NodeClaim | undefined;
      readonly message: Uint8Array;
    };

export interface VerifyAnswers {
  /** `isPoll` is true if the request named this run. The audit log leaves out polls, except the one that brings the verdict. */
  readonly verify: { readonly report: VerifyReport; readonly isPoll: boolean };
  readonly verifyStatus: VerifyStatus;
  readonly repairNode: VerifyReport;
  readonly verifyReport: Uint8Array;
}

export const VERIFY_ROWS: RequestRows<{
  verify: 102;
  verifyStatus: 103;
  repairNode: 104;
  verifyReport: 105;
}> = {
  verify: {
    code: 102,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: {
      isEmpty: ({ isPoll, report }) => isPoll && report.verdict === undefined,
      result: ({ report }) => ({ run: report.id, verdict: report.verdict }),
    },
    fields: 2,
    write(frame, { runId, waitMs }) {
      writeTextIfAny(frame, runId);
      frame.uint(waitMs);
    },
    read: (reader) => ({
      type: "verify",
      runId: reader.textIfAny(),
      waitMs: Math.min(reader.uint(), VERIFY_WAIT_MS),
    }),
    answer: documentAnswer(),
  },
  verifyStatus: {
    code: 103,
    access: "admin",
    scope: "cluster",
    // A report names collections and keys, which the rights of a probe or a scraper must not cover.
    targets: [{ scope: "server", operation: "diagnostics" }],
    audit: { recorded: "ifDenied" },
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "verifyStatus" }),
    answer: documentAnswer(),
  },
  repairNode: {
    code: 104,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: { facts: ({ name }) => ({ member: name }) },
    fields: 1,
    write: (frame, { name }) => frame.text(name),
    read: (reader) => ({ type: "repairNode", name: reader.text() }),
    answer: documentAnswer(),
  },
  verifyReport: {
    code: 105,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server", operation: "follow" }],
    audit: { recorded: "ifDenied" },
    fields: 3,
    write(frame, { node, message }) {
      writeClaim(frame, node);
      frame.bytes(message);
    },
    read: (reader) => ({ type: "verifyReport", node: readClaim(reader), message: reader.bytes() }),
    answer: OPAQUE_ANSWER,
  },
};
