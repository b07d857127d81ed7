import { type VerifyReport } from "@kvs/protocol";
import { expect, test } from "vitest";
import {
  finalReport,
  runningReport,
  withoutNames,
  wrongLeadersIn,
} from "../../src/verify/run-report.ts";
import { type KnownCopy } from "../../src/verify/verified-node.ts";
import { type Pass, type Run } from "../../src/verify/verify-messages.ts";
import {
  DAMAGED,
  DIFFERS,
  DOWN,
  FRESH,
  type Marks,
  QUARANTINED,
  knownCopies,
  runOf,
} from "./runs.ts";
import { summary } from "./verify-world.ts";

const THREE = "n1 n2 n3";
const FACTS = { leader: "n1", dataBytes: 100 };
const REPAIR = { id: "n2", secret: "secret" };
const UNDECIDED = { state: "undecided" } as const;

function reportOf(
  run: Run,
  known: readonly KnownCopy[] = run.pass.copies,
  hasUnknownStandby = false,
): VerifyReport {
  return finalReport(run, { ...FACTS, endedMs: 9, known, hasUnknownStandby });
}

test("a report has what the run has found about each copy, and no member without a value", () => {
  const difference = { kind: "extra", space: "keys", description: "a key" } as const;
  const found = { reason: "why", difference, damagedPages: [4], damagedPageCount: 2, rowsRead: 3 };
  const run = runOf("n1 n2", { n2: { ...DAMAGED, ...QUARANTINED, ...found } }, { doneBytes: 7 });
  const repair = { ...REPAIR, isDone: true, oldFilesPath: "old" } as const;
  const backup = { lastProofMs: 5 };

  const report = finalReport(
    { ...run, repair, wrongLeaders: ["n2"] },
    { ...FACTS, endedMs: 9, known: run.pass.copies, hasUnknownStandby: false, backup },
  );

  const healthy = {
    kind: "voter",
    damagedPages: [],
    damagedPageCount: 0,
    rowsRead: 0,
    pagesRead: 0,
  };
  expect(report.copies).toStrictEqual([
    { ...healthy, name: "n1", isLeader: true, state: "agrees", isQuarantined: false },
    {
      ...healthy,
      ...DAMAGED,
      ...QUARANTINED,
      ...found,
      name: "n2",
      isLeader: false,
      hasLedWhileWrong: true,
      oldFilesPath: "old",
    },
  ]);
  expect(report).toMatchObject({ backup, progress: { doneBytes: 7, estimatedBytes: 7 } });
});

test.each<[Partial<Pass>, Run["repair"], number | undefined, VerifyReport["progress"]]>([
  [{ doneBytes: 7 }, REPAIR, 3, { phase: "pages", doneBytes: 10, estimatedBytes: 100 }],
  [{ phase: "end" }, REPAIR, 150, { phase: "repair", doneBytes: 150, estimatedBytes: 150 }],
  [{ phase: "end" }, undefined, undefined, { phase: "indexes", doneBytes: 0, estimatedBytes: 100 }],
])(
  "a running report shows its progress, and no copy agrees yet (%#)",
  (pass, repair, stepBytes, progress) => {
    const run = { ...runOf("n1 n2", { n2: DIFFERS }, pass), ...(repair && { repair }) };

    const report = runningReport(run, { ...FACTS, stepBytes });

    expect(report.progress).toEqual(progress);
    expect(report.copies.map(({ state }) => state)).toEqual(["not-compared", "differs"]);
    expect([report.verdict, report.advice]).toEqual([undefined, []]);
  },
);

test.for<[string, Marks, Partial<Pass>, string, string[]]>([
  [THREE, {}, {}, "n1 n2 n3 n4", ["incomplete", "n4 not-compared"]],
  [THREE, { n3: DIFFERS }, {}, "n1 n2", ["ok"]],
  ["n1 r1", { r1: DOWN }, {}, "n1", ["incomplete", "r1 not-compared"]],
  ["n1 r1", { r1: { ...DOWN, store: undefined as never } }, {}, "n1", ["ok"]],
  ["n1 r1", { r1: { ...DIFFERS, store: undefined as never } }, {}, "n1", ["failed", "r1 differs"]],
  ["n1 n2", { n2: DAMAGED }, {}, "n1 n2", ["failed", "n2 damaged"]],
  ["n1 r1", {}, { lacksMajority: true }, "n1 r1", ["ok"]],
  ["n1 n2", { n2: DOWN }, { lacksMajority: true }, "n1", ["incomplete", "n1 not-compared"]],
  ["n1", {}, { indexFindings: [{ problem: "wrong" }] }, "n1", ["failed"]],
])(
  "a run of %s with %j and %j, in a cluster that now has %s, is %j",
  ([names, marks, pass, now, expected]) => {
    expect(summary(reportOf(runOf(names, marks, pass), knownCopies(now)))).toEqual(expected);
  },
);

test.each<[Marks, RegExp[]]>([
  [{}, []],
  [{ n3: DOWN }, [/^Start or upgrade n3.* If it is gone for good, run: kvsctl cluster remove n3$/]],
  [{ s1: DOWN }, [/If its whole standby is gone/]],
  [{ n3: { state: "not-compared" } }, [/^Verify again when all nodes are up/]],
  [{ n3: DIFFERS }, [/^n3 is still serving incorrect data. Run: kvsctl cluster repair n3$/]],
  [{ n3: { ...DIFFERS, ...QUARANTINED } }, [/^n3 is quarantined/]],
  [{ n3: DAMAGED }, [/^Check the disk of n3/]],
  [{ n3: DAMAGED, n2: FRESH }, [/^The voters that agree may be copies.* Check the disk of n3/]],
  [{ n3: DAMAGED, n2: DOWN }, [/^Start or upgrade n2/, /^Check the disk of n3/]],
  [{ n3: DAMAGED, n2: DIFFERS, n1: QUARANTINED }, [/^No voter has a copy/]],
  [{ n1: UNDECIDED, n2: UNDECIDED }, [/^No majority agrees, so .* Read the reported row/]],
])("the advice about %j is %s", (marks, advice) => {
  expect(reportOf(runOf("n1 n2 n3 s1", marks)).advice).toEqual(
    advice.map((pattern) => expect.stringMatching(pattern)),
  );
});

test("a standby that has never reported makes a run incomplete", () => {
  const report = reportOf(runOf("n1"), undefined, true);

  expect(summary(report)).toEqual(["incomplete", "(standby) not-compared"]);
  expect(report.advice).toEqual([expect.stringContaining("without --standby-of")]);
});

test.each([
  ["n2", "n2 was not repaired: why."],
  ["gone", "The node was not repaired: why."],
])("a failed repair of %s fails the run, and is the first advice", (id, advice) => {
  const run = { ...runOf(THREE, { n3: DOWN }), repair: { ...REPAIR, id, failure: "why" } };

  const report = reportOf(run);

  expect([report.verdict, report.advice[0]]).toEqual(["failed", advice]);
});

test("a wrong leader is remembered until it agrees", () => {
  const run = { ...runOf(THREE, { n2: DOWN, n3: DIFFERS }), wrongLeaders: ["n1", "n2"] };

  expect(wrongLeadersIn(reportOf(run))).toEqual(["n2"]);
});

test("a report without names keeps its findings, and the advice that names nothing", () => {
  const names = { database: "secret", collection: "secret", index: "secret" };
  const difference = { kind: "extra", space: "index", description: "secret", ...names } as const;
  const indexFindings = [{ ...names, problem: "secret" }];
  const report = reportOf(runOf(THREE, { n3: { ...DIFFERS, difference } }, { indexFindings }));

  const shown = withoutNames(report);

  expect(report.advice).toHaveLength(2);
  expect(JSON.stringify(shown)).not.toContain("secret");
  expect(shown).toMatchObject({
    copies: [{ name: "n1" }, {}, { difference: { kind: "extra", space: "index" } }],
    indexFindings: [{ problem: expect.stringContaining("does not match") }],
    advice: [report.advice[0]],
  });
});
