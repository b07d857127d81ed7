/** A verification outlasts a request over HTTP, so a POST answers when the run has begun, and the caller polls. */
import { json } from "../reply.ts";
import { type Route } from "../route.ts";
import {
  COUNT,
  FLAG,
  NUMBER,
  type Schema,
  TEXT,
  choice,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";

const PLACE = { database: TEXT, collection: TEXT, index: TEXT };

const DIFFERENCE = output(
  {
    kind: choice("missing", "extra", "altered"),
    space: choice("documents", "index", "keys", "internal"),
    description: TEXT,
  },
  { ...PLACE, key: TEXT },
);

const COPY = output(
  {
    name: TEXT,
    kind: choice("folder", "voter", "learner", "read-replica", "standby"),
    isLeader: FLAG,
    state: choice("agrees", "differs", "damaged", "not-compared", "undecided"),
    damagedPages: described(listOf(COUNT), "The first 100 damaged pages."),
    damagedPageCount: COUNT,
    rowsRead: COUNT,
    pagesRead: COUNT,
    isQuarantined: FLAG,
  },
  { reason: TEXT, difference: DIFFERENCE, hasLedWhileWrong: FLAG, oldFilesPath: TEXT },
);

const REPORT: Schema = {
  title: "VerifyReport",
  ...output(
    {
      id: TEXT,
      isScheduled: FLAG,
      startedMs: NUMBER,
      progress: output({
        phase: choice("rows", "pages", "indexes", "repair"),
        doneBytes: COUNT,
        estimatedBytes: COUNT,
      }),
      copies: listOf(COPY),
      indexFindings: listOf(output({ problem: TEXT }, PLACE)),
      advice: listOf(TEXT),
    },
    {
      endedMs: NUMBER,
      verdict: described(
        choice("ok", "failed", "incomplete"),
        "Absent while the run is in progress.",
      ),
      backup: output({}, { lastProofMs: NUMBER }),
    },
  ),
};

export const VERIFY_ROUTES: readonly Route[] = [
  {
    name: "verify",
    at: "POST /cluster/verify",
    summary:
      "Starts a verification of all copies, or joins the running one. Does not wait for the result.",
    requests: ["verify"],
    body: input(
      {},
      {
        runId: described(
          TEXT,
          "The id of an earlier verification to report instead, if the server still has it.",
        ),
      },
    ),
    answers: { 200: REPORT, 202: REPORT },
    isOfLeader: true,
    async run(call) {
      const { runId } = call.body<{ runId?: string }>();
      const { report } = await call.execute({ type: "verify", runId, waitMs: 0 }, {});
      return json(report, report.verdict === undefined ? 202 : 200);
    },
  },
  {
    name: "getVerifyStatus",
    at: "GET /cluster/verify",
    summary: "Reports the running verification or repair, and the last finished one.",
    requests: ["verifyStatus"],
    answers: { 200: output({}, { running: REPORT, last: REPORT }) },
    run: async (call) => json(await call.execute({ type: "verifyStatus" }, {})),
  },
  {
    name: "repairNode",
    at: "POST /cluster/members/{member}/repair",
    summary:
      "Starts replacing the data of a member, read replica or standby node, " +
      "and then verifies it. Does not wait for the result.",
    requests: ["repairNode"],
    answers: { 202: REPORT },
    isOfLeader: true,
    run: async (call) =>
      json(await call.execute({ type: "repairNode", name: call.parameter("member") }, {}), 202),
  },
];
