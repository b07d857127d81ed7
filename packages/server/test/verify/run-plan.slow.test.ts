import { type VerifyReport } from "@kvs/protocol";
import { expect, test } from "vitest";
import { OpenStep } from "../../src/verify/open-step.ts";
import { newPass, nextOrder, takeStep } from "../../src/verify/run-plan.ts";
import { finalReport } from "../../src/verify/run-report.ts";
import { type KnownCopy } from "../../src/verify/verified-node.ts";
import {
  type Outcome,
  type Part,
  type Run,
  type Task,
  encodeJson,
  readNodeReport,
  readRow,
} from "../../src/verify/verify-messages.ts";
import { summary } from "./verify-world.ts";

const PAGES = { type: "pages", damaged: [], damagedCount: 0, readCount: 1, isEnd: true } as const;
const REPORT = { store: "1-0", isStalled: false, feedsStandby: false, advance: 0, doneBytes: 0 };
const ROW_BYTES = 16;

/** The voters n1 to n3, with read replicas (r…) and standby nodes (s…). Keys are hexadecimal. */
class Copies {
  known: KnownCopy[];
  readonly keys = ["10", "8000", "90"];
  /** The key whose value is wrong, by copy. */
  readonly wrong = new Map<string, string>();
  readonly quarantined = new Set<string>();
  answer: (name: string, task: Task) => Outcome | undefined = () => undefined;

  constructor(...others: string[]) {
    this.known = ["n1", "n2", "n3", ...others].map((name) => ({
      id: name,
      name,
      kind: name.startsWith("n") ? "voter" : name.startsWith("r") ? "read-replica" : "standby",
    }));
  }

  /** The run is stored and read again after each step, as if the leader changed. */
  verify(afterStep?: (task: Task) => void): VerifyReport {
    let run: Run = {
      id: "run",
      isScheduled: false,
      startedMs: 0,
      isHurried: true,
      pass: newPass(this.known, []),
      repeatCount: 0,
      wrongLeaders: [],
    };
    for (let count = 0; count < 1200; count++) {
      const around = { known: this.known, leader: "n1", partBytes: 512 };
      const order = nextOrder(run, around);
      if (!order)
        return finalReport(run, { ...around, dataBytes: 0, endedMs: 0, hasUnknownStandby: false });
      const { task } = order;
      const copies = order.copies.map(({ id }) => id);
      const open = new OpenStep({ id: "step", task, copies, bytesPerSecond: 0 }, 1);
      for (const name of copies) {
        const outcome = this.answer(name, task) ?? this.#take(name, task);
        open.take(name, {
          ...REPORT,
          name,
          stepId: "step",
          outcome,
          isQuarantined: this.quarantined.has(name),
        });
      }
      takeStep(run, open, this.known, false);
      run = readRow(
        "verifyRun",
        JSON.stringify({ clusterId: 1, timelineCount: 1, version: 1, value: run }),
      )!.value!;
      afterStep?.(task);
    }
    throw new Error("the run does not end");
  }

  #take(name: string, task: Task): Outcome {
    if (task.type === "pages") return PAGES;
    if (task.type === "indexes") return { type: "indexes", findings: [], bytes: 0 };
    if (task.type === "quarantine") this.quarantined.add(name);
    if (task.type === "release") this.quarantined.delete(name);
    if (task.type !== "rows") return { type: task.type };
    const left = this.keys.filter((key) => key > (task.after?.key ?? "")).toSorted();
    const parts: Part[] = [];
    while (left.length > 0 && parts.length < task.partsMax) {
      const keys = left.splice(0, Math.ceil(task.partBytes / ROW_BYTES) || 1);
      const hash = keys.map((key) => (key === this.wrong.get(name) ? "00" : key)).join("");
      parts.push({ last: { tree: 1, key: keys.at(-1)! }, rowCount: keys.length, bytes: 1, hash });
    }
    return { type: "rows", parts, isEnd: parts.length < task.partsMax };
  }
}

test("a quarantined voter does not vouch for itself when the others are damaged", () => {
  const copies = new Copies();
  copies.quarantined.add("n3");
  copies.answer = (name) => (name === "n3" ? undefined : { type: "damaged", reason: "a page" });

  const report = copies.verify();

  expect(summary(report)).toEqual([
    "failed",
    "n1 damaged",
    "n2 damaged",
    "n3 not-compared quarantined",
  ]);
  expect(report.advice[0]).toContain("restore a backup");
});

test.each([
  [1, "8000", ["failed", "n3 differs quarantined"]],
  [100, "90", ["failed", "n3 differs quarantined"]],
  [300, "90", ["incomplete", "n3 not-compared"]],
])(
  "a run ends although each step has %i inserts just before the wrong row",
  (count, key, expected) => {
    const copies = new Copies();
    copies.wrong.set("n3", key);
    let next = key === "90" ? 0x8f_00_00_00 : 0x7f_00_00_00;

    const report = copies.verify(() => {
      for (let at = 0; at < count; at++) copies.keys.push((next++).toString(16));
    });

    expect(summary(report)).toEqual(expected);
  },
);

test("standby nodes that outnumber the voters do not move the position", () => {
  const copies = new Copies("s1", "s2", "s3", "s4");
  copies.wrong.set("n3", "90");
  const parts = ["10", "ee"].map((hash) => ({
    last: { tree: 1, key: "ff" },
    rowCount: 1,
    bytes: 1,
    hash,
  }));
  copies.answer = (name, { type }) =>
    name.startsWith("s") && type === "rows" ? { type, parts, isEnd: true } : undefined;

  expect(
    copies
      .verify()
      .copies.slice(0, 3)
      .map(({ state }) => state),
  ).toEqual(["agrees", "agrees", "differs"]);
});

test("a standby node whose pages never end is left out, and at once if it is forgotten", () => {
  const copies = new Copies("s1");
  copies.answer = (name) => (name === "s1" ? { ...PAGES, isEnd: false } : undefined);

  expect(summary(copies.verify())).toEqual(["incomplete", "s1 not-compared"]);
  expect(copies.verify(() => void copies.known.splice(3)).copies[0]!.pagesRead).toBe(2);
});

test("a report with a count that would overflow the stored run is malformed", () => {
  const reports = [16_384, Number.MAX_SAFE_INTEGER].map((readCount) =>
    readNodeReport(
      encodeJson({ ...REPORT, name: "s1", isQuarantined: false, outcome: { ...PAGES, readCount } }),
    ),
  );

  expect(reports.map((report) => report?.name)).toEqual(["s1", undefined]);
});

test.each([
  ["n3", "s1"],
  ["s1", "n3"],
])("an overwritten difference of %s is reported after a vote about %s", (healed, other) => {
  const copies = new Copies("s1");
  copies.wrong.set(healed, "90").set(other, "10");

  const report = copies.verify(({ type }) => void (type === "rows" && copies.wrong.delete(healed)));

  expect(summary(report)).toEqual(["failed", `${other} differs quarantined`]);
  expect(report.advice.slice(1)).toEqual([expect.stringContaining(`${healed} differed`)]);
});

test.each([false, true])(
  "a wrong read replica stays in the report when it is unlisted (another pass: %s)",
  (hasNewcomer) => {
    const copies = new Copies("r1");
    copies.wrong.set("r1", "90");

    const report = copies.verify(({ type }) => {
      if (type === "quarantine")
        copies.known = (hasNewcomer ? new Copies("r2") : new Copies()).known;
    });

    expect(summary(report)).toEqual(["failed", "r1 differs quarantined"]);
  },
);

test.each(["overwritten", "down"])("a named difference outlasts another pass (%s)", (event) => {
  const copies = new Copies();
  copies.wrong.set("n3", "90");

  const report = copies.verify(({ type }) => {
    if (type !== "quarantine") return;
    copies.known = new Copies("r1").known;
    if (event === "overwritten") copies.wrong.clear();
    else copies.answer = (name) => (name === "n3" ? { type: "failed", reason: "down" } : undefined);
  });

  expect(summary(report)).toEqual(["failed", "n3 differs quarantined"]);
  expect(report.copies[2]!.difference).toMatchObject({ kind: "altered" });
});

test("an overwritten difference between two voters casts doubt on both", () => {
  const copies = new Copies();
  copies.known.pop();
  copies.wrong.set("n1", "90");

  const { advice } = copies.verify(({ type }) => void (type === "rows" && copies.wrong.clear()));

  expect(advice.map((sentence) => sentence.slice(0, 11))).toEqual(["n1 differed", "n2 differed"]);
});

test.each([true, false])("only an absent voter is asked for (one is absent: %s)", (isAbsent) => {
  const copies = new Copies();
  if (!isAbsent) copies.known.pop();
  copies.wrong.set("n1", "90");
  copies.answer = (name) => (name === "n3" ? { type: "failed", reason: "down" } : undefined);

  const { advice } = copies.verify();

  expect(advice[0]).toContain("No majority");
  expect(advice[0]!.includes("Bring back")).toBe(isAbsent);
});

test.each(["pages", "quarantine"])(
  "another pass uses a voter that was down at the step %s",
  (missed) => {
    const copies = new Copies();
    copies.wrong.set("n2", "90");
    const down = missed === "pages" ? "n3" : "n2";
    copies.answer = (name, { type }) =>
      name === down && type === missed ? { type: "failed", reason: "down" } : undefined;

    const report = copies.verify(({ type }) => {
      if (type !== missed) return;
      copies.known = new Copies("r1").known;
      copies.answer = () => undefined;
    });

    expect(summary(report)).toEqual(["failed", "n2 differs quarantined"]);
    expect(report.advice).toHaveLength(1);
  },
);
