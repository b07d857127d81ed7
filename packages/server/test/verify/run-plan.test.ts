/** Single steps of a run. run-plan.slow.test.ts has whole runs. */
import { PAGE_BYTES } from "@kvs/txn";
import { expect, test } from "vitest";
import { OpenStep } from "../../src/verify/open-step.ts";
import { newPass, nextOrder, takeStep } from "../../src/verify/run-plan.ts";
import { type KnownCopy } from "../../src/verify/verified-node.ts";
import {
  type NodeReport,
  type Pass,
  type Run,
  type Task,
} from "../../src/verify/verify-messages.ts";
import {
  DAMAGED,
  DIFFERS,
  DOWN,
  type Marks,
  QUARANTINED,
  REPORT,
  column,
  knownCopies,
  runOf,
} from "./runs.ts";

const THREE = "n1 n2 n3";
const FIVE = "n1 n2 n3 n4 n5";
const END = { phase: "end" } as const;
const STOPPED = { ...DIFFERS, ...QUARANTINED };
const READ_PAGES = { type: "pages", from: 0, count: 10 } as const;
const READ_ROWS = { type: "rows", partBytes: 512, partsMax: 1 } as const;
const PAGES = { type: "pages", damaged: [], damagedCount: 0, readCount: 7, isEnd: false } as const;
const LAST_ROWS = { type: "rows", parts: [], isEnd: true } as const;
const REPAIR = { type: "repair", runId: "run" } as const;

/** The next task, with the names of the copies that take it. n1 leads. */
function orderOf(run: Run, known: readonly KnownCopy[] = run.pass.copies) {
  const order = nextOrder(run, { known, leader: "n1", partBytes: 512 });
  return order && { ...order.task, copies: order.copies.map(({ name }) => name).join(" ") };
}

/** Takes a step in which the named copies report. */
function take(
  run: Run,
  task: Task,
  reports: Record<string, Partial<NodeReport>>,
  mayRepeat = false,
): boolean {
  const open = new OpenStep({ id: "s", task, copies: Object.keys(reports), bytesPerSecond: 0 }, 1);
  for (const [id, report] of Object.entries(reports))
    open.take(id, { ...REPORT, stepId: "s", ...report });
  return takeStep(run, open, run.pass.copies, mayRepeat);
}

function repairOf(id: string, run: Run): Run {
  return { ...run, repair: { id, secret: "secret" } };
}

test.each<[Partial<Pass>, boolean, object]>([
  [{ from: 5 }, true, { type: "pages", from: 5, count: 32, copies: THREE }],
  [{}, false, { type: "pages", count: 8 }],
  [{ phase: "rows" }, true, { type: "rows", partBytes: 512, partsMax: 256, copies: THREE }],
  [{ phase: "rows" }, false, { partBytes: 512, partsMax: 64 }],
  [{ phase: "rows", narrowBytes: 16 }, false, { partBytes: 16, partsMax: 256 }],
  [{ phase: "rows", narrowBytes: 0 }, true, { partBytes: 0, partsMax: 1 }],
  [{ phase: "indexes", from: 5 }, false, { type: "indexes", from: 5, bytesMax: 64 * 512 }],
])("the pass %j, hurried: %s, goes on with %j", (pass, isHurried, order) => {
  expect(orderOf({ ...runOf(THREE, {}, pass), isHurried })).toMatchObject(order);
});

test.each<[Marks, string]>([
  [{}, "n2"],
  [{ n2: DOWN }, "n3"],
  [{ n2: DOWN, n3: DOWN }, "n1"],
])("with %j, the indexes are checked by %s", (marks, copies) => {
  expect(orderOf(runOf("n1 r1 n2 n3", marks, { phase: "indexes" }))).toMatchObject({ copies });
});

test("a new pass remembers by name which nodes were quarantined", () => {
  const earlier = [
    { name: "n3", isQuarantined: false },
    { name: "n2", isQuarantined: true },
  ];

  const { copies } = newPass(knownCopies(THREE), earlier);

  expect(copies.map(({ isQuarantined }) => isQuarantined)).toEqual([undefined, true, undefined]);
});

test.each<[string, Marks, string | undefined]>([
  [THREE, { n3: DIFFERS }, "n3"],
  [THREE, { n3: { ...DIFFERS, isAbsent: true } }, undefined],
  [THREE, { n3: DIFFERS, n2: DOWN }, "n3"],
  [THREE, { n3: DIFFERS, n2: { ...DAMAGED, isStalled: true } }, undefined],
  [THREE, { n3: DIFFERS, n2: { ...DOWN, isToldToStop: true } }, undefined],
  ["n1 n2 n3 n4", { n3: DIFFERS, n4: STOPPED }, undefined],
  ["n1 n2 n3 r1 r2", { n3: DIFFERS, n2: STOPPED }, undefined],
  ["n1 r1 r2", { r1: DIFFERS, r2: STOPPED }, undefined],
  ["n1 n2 r1 r2 r3", { r1: DIFFERS, n2: STOPPED }, "r1"],
])("among %s with %j, the next copy to quarantine is %s", (names, marks, copies) => {
  const run = runOf(names, marks, END);

  expect(orderOf(run)).toEqual(copies && { type: "quarantine", copies });

  expect(run.pass.copies.find(({ name }) => name === copies)?.isToldToStop).toBe(copies && true);
});

test.each([
  [DOWN, undefined],
  [{}, "quarantine"],
])("a withdrawn member counts as stopped only if it does not report: %j", (n2, type) => {
  const known = knownCopies(THREE).map((copy) => ({ ...copy, isWithdrawn: copy.id === "n2" }));

  expect(orderOf(runOf(THREE, { n2, n3: DIFFERS }, END), known)?.type).toBe(type);
});

test.each([
  ["n1", ["n2", "n1"]],
  ["n3", ["n2"]],
])("if %s differs while n1 leads, the wrong leaders are %j", (name, wrongLeaders) => {
  const run = { ...runOf(THREE, { [name]: STOPPED }), wrongLeaders: ["n2"] };

  for (let count = 0; count < 2; count++) orderOf(run);

  expect(run.wrongLeaders).toEqual(wrongLeaders);
});

test.each<[Marks, Partial<Pass>, string | undefined]>([
  [{}, {}, undefined],
  [{ n2: QUARANTINED }, {}, "n2"],
  [{ n2: STOPPED }, {}, undefined],
  [{ n2: QUARANTINED }, { lacksMajority: true }, undefined],
])("a pass with %j and %j ends with the release of %s", (marks, pass, copies) => {
  expect(orderOf(runOf(THREE, marks, { ...END, ...pass }))).toEqual(
    copies && { type: "release", copies },
  );
});

test.each([
  ["a spoiled pass", THREE, { isSpoiled: true } as const],
  ["a pass that lacks a new copy", "n1 n2 n3 r1", {}],
])("%s is repeated at most twice", (_, names, pass) => {
  const runs = [1, 2].map((repeatCount) => ({
    ...runOf(THREE, {}, { ...END, ...pass }),
    repeatCount,
  }));

  const orders = runs.map((run) => orderOf(run, knownCopies(names)));

  expect(orders).toMatchObject([{ type: "pages", copies: names }, undefined]);
  expect(runs[0]!.repeatCount).toBe(2);
});

test("another pass keeps findings and confirmations, and drops the members that have left", () => {
  const confirmed = [{ id: "n1", store: "1-1" }];
  const marks = { n1: DOWN, n2: { state: "undecided" }, n3: DAMAGED, n4: STOPPED, r2: STOPPED };
  const run = runOf("n1 n2 n3 n4 r1 r2", marks as Marks, { ...END, isSpoiled: true, confirmed });

  orderOf(run, knownCopies(THREE));

  expect(run.pass.copies.map(({ name }) => name)).toEqual(["r2", "n1", "n2", "n3"]);
  expect([column(run.pass, "state"), column(run.pass, "doubt")]).toEqual([
    "differs - - damaged",
    "- - part -",
  ]);
  expect([run.pass.copies[0]!.isAbsent, run.pass.confirmed]).toEqual([true, confirmed]);
});

test.each<[string, string, Marks, string[] | undefined]>([
  [THREE, "n3", { n3: STOPPED }, ["n2", "n1"]],
  [THREE, "n2", { n2: QUARANTINED }, ["n3", "n1"]],
  ["n1 n2", "n2", { n2: DAMAGED }, ["n1"]],
  ["n1 n2", "n2", { n2: STOPPED }, ["n1"]],
  [FIVE, "n3", { n2: STOPPED, n3: DAMAGED }, ["n4", "n5", "n1"]],
  ["n1 n2 n3 n4 n5 n6 r1", "r1", {}, ["n2", "n3", "n4", "n5", "n6"]],
  ["n1 n2 n3 r1", "r1", { n2: STOPPED }, ["n3", "n1"]],
  ["n1 s1", "s1", {}, undefined],
])("among %s, %s is repaired with %j from %j", (names, id, marks, sources) => {
  const permit = sources && { sources: sources.map((name) => `${name}:5000`), secret: "secret" };

  const order = orderOf(repairOf(id, runOf(names, marks, END)), knownCopies(names));

  expect(order).toEqual({ ...REPAIR, ...permit, copies: id });
});

test.each<[string, Marks, Partial<Pass>, RegExp]>([
  ["n3", { n3: DOWN }, {}, /unavailable.*kvsctl cluster add --name n3/],
  ["r1", { r1: DOWN }, {}, /unavailable.*retry the repair$/],
  ["s1", { s1: DOWN }, {}, /unavailable.*retry the repair$/],
  ["gone", {}, {}, /unavailable.*retry the repair$/],
  ["n3", {}, { lacksMajority: true }, /no majority/],
  ["n3", { n1: DAMAGED, n2: DAMAGED }, {}, /no majority/],
  ["n3", { n2: STOPPED }, {}, /repair n2 first/],
])("%s is not repaired with %j and %j", (id, marks, pass, failure) => {
  const names = "n1 n2 n3 r1 s1";
  const run = repairOf(id, runOf(names, marks, { ...END, ...pass }));

  expect(orderOf(run, knownCopies(names))).toBeUndefined();

  expect(run.repair!.failure).toMatch(failure);
});

test("pages are read until all copies are at their end, and only then is a copy damaged", () => {
  const run = runOf(THREE);
  const damaged = Array.from({ length: 60 }, (_, page) => page);
  const [last, rotten] = [
    { ...PAGES, isEnd: true },
    { ...PAGES, damaged, damagedCount: 70 },
  ];

  take(run, READ_PAGES, {
    n1: { outcome: last },
    n2: { outcome: rotten, damage: "PAGER_CORRUPT_PAGE" },
    n3: { outcome: rotten },
  });
  expect(run.pass).toMatchObject({ phase: "pages", from: 10, doneBytes: 10 * PAGE_BYTES });
  expect(column(run.pass, "state")).toBe("- - -");
  take(run, READ_PAGES, {
    n1: { outcome: last },
    n2: { outcome: { ...rotten, isEnd: true } },
    n3: { outcome: { type: "failed", reason: "it is down" } },
  });

  expect(run.pass).toMatchObject({ phase: "rows", from: 0, doneBytes: 0 });
  expect(column(run.pass, "state")).toBe("- damaged damaged");
  expect(run.pass.copies.map(({ isAbsent }) => isAbsent)).toEqual([undefined, undefined, true]);
  expect(run.pass.copies[1]).toMatchObject({
    pagesRead: 14,
    damagedPageCount: 140,
    damagedPages: [...damaged, ...damaged.slice(0, 40)],
  });
});

test.each([
  [6, { phase: "indexes", from: 6 }],
  [5, END],
  [undefined, END],
])("after a step of indexes from 5 whose next position is %s, the pass has %j", (next, pass) => {
  const findings = Array.from({ length: 60 }, (_, at) => ({ problem: String(at) }));
  const run = runOf(
    THREE,
    {},
    { phase: "indexes", from: 5, doneBytes: 1, indexFindings: findings },
  );
  const outcome = { type: "indexes", findings, bytes: 2, next } as const;

  take(run, { type: "indexes", from: 5, bytesMax: 1 }, { n2: { outcome } });

  expect(run.pass).toMatchObject({ ...pass, doneBytes: 3, indexFindings: { length: 100 } });
});

test.for<[Partial<NodeReport>, Marks, string, string, true | undefined]>([
  [{ store: "1-1" }, {}, "not-compared", "replaced its store", true],
  [{ damage: "PAGER_LOST_WRITE" }, {}, "damaged", "PAGER_LOST_WRITE", undefined],
  [{ damage: "PAGER_LOST_WRITE" }, { n3: DIFFERS }, "damaged", "PAGER_LOST_WRITE", undefined],
  [{ isStalled: true }, {}, "damaged", "cannot apply commits", undefined],
  [{}, { n3: { doubt: "part" } }, "not-compared", "overwritten", true],
])(
  "a copy that ends its rows with %j and %j is %s",
  ([report, marks, state, reason, isSpoiled]) => {
    const run = runOf(THREE, marks, { phase: "rows" });
    const equal = { outcome: LAST_ROWS };

    take(run, READ_ROWS, { n1: equal, n2: equal, n3: { ...equal, ...report } });

    expect(column(run.pass, "state")).toBe(`- - ${state}`);
    expect(run.pass.copies[2]!.reason).toContain(reason);
    expect(run.pass.copies[2]!.isStalled).toBe(report.isStalled);
    expect([run.pass.phase, run.pass.isSpoiled]).toEqual(["indexes", isSpoiled]);
  },
);

test("the pass before a repair checks no index", () => {
  const run = repairOf("n1", runOf("n1", {}, { phase: "rows" }));

  take(run, READ_ROWS, { n1: { outcome: LAST_ROWS } });

  expect(run.pass.phase).toBe("end");
});

test.each([
  ["missed", true, false, "- -"],
  ["missed", false, true, "- not-compared"],
  ["failed", true, true, "- not-compared"],
] as const)("a step that a copy has %s, repeatable: %s, is taken: %s", (type, may, is, states) => {
  const run = runOf("n1 n2");
  const reports = {
    n1: { outcome: PAGES, feedsStandby: is },
    n2: { outcome: { type, reason: "" } },
  };

  expect(take(run, READ_PAGES, reports, may)).toBe(is);

  expect([run.pass.from, column(run.pass, "state")]).toEqual([is ? 10 : 0, states]);
  expect(run.pass.feedsStandby).toBe(is || undefined);
});

test.each([
  ["quarantine", true, undefined],
  ["quarantine", false, true],
  ["release", false, undefined],
  ["release", true, true],
] as const)("after a %s, a node that is quarantined: %s is left out: %s", (type, is, isAbsent) => {
  const run = runOf(THREE, { n3: DIFFERS }, END);

  take(run, { type }, { n3: { outcome: { type }, isQuarantined: is } });

  const [copy] = run.pass.copies.slice(2);
  expect([copy!.state, copy!.isQuarantined, copy!.isAbsent]).toEqual([
    "differs",
    is || undefined,
    isAbsent,
  ]);
});

test.each<[string, Marks, boolean]>([
  [THREE, {}, false],
  [THREE, { n2: DIFFERS }, true],
  [THREE, { n2: DAMAGED }, false],
  ["n1 n3", {}, false],
])(
  "a repair of n3 among %s with %j confirms its store at once: %s",
  (names, marks, isConfirmed) => {
    const run = repairOf("n3", runOf(names, { ...marks, n3: STOPPED }, END));

    take(run, REPAIR, { n3: { outcome: { type: "repair", oldFilesPath: "old" }, store: "1-1" } });

    expect(run.repair).toMatchObject({ isDone: true, oldFilesPath: "old" });
    expect(run.pass.confirmed).toEqual(isConfirmed ? [{ id: "n3", store: "1-1" }] : undefined);
    expect(orderOf(run)).toMatchObject({ type: "pages", copies: names });
  },
);

test("a repair that fails is not ordered again, and its node keeps its finding", () => {
  const run = repairOf("n3", runOf(THREE, { n3: STOPPED }, END));
  const outcome = { type: "failed", reason: "the disk is full" } as const;

  take(run, REPAIR, { n3: { outcome, isQuarantined: true } });

  expect([run.repair!.failure, column(run.pass, "state")]).toEqual([outcome.reason, "- - differs"]);
  expect(orderOf(run)).toBeUndefined();
});

test.for<[number | undefined, boolean, boolean, number | undefined, string]>([
  [undefined, false, false, 1028, "- -"],
  [0, false, true, 4, "- -"],
  [1, true, false, 0, "- -"],
  [0, true, false, 0, "- not-compared"],
  [0, true, true, 0, "- -"],
])(
  "with %s steps left for standbys, a step that ends the voter's pages: %s, and the standby's: %s, leaves %s",
  ([standbySteps, isVoterDone, isStandbyDone, left, states]) => {
    const run = runOf("n1 s1", {}, standbySteps === undefined ? {} : { standbySteps });

    take(run, READ_PAGES, {
      n1: { outcome: { ...PAGES, isEnd: isVoterDone } },
      s1: { outcome: { ...PAGES, isEnd: isStandbyDone } },
    });

    expect([run.pass.standbySteps, column(run.pass, "state")]).toEqual([left, states]);
  },
);
