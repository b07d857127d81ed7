import { type Environment } from "@kvs/env";
import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { type AuditLog, type AuditOptions } from "../src/audit/audit-log.ts";
import { isAskedFor, parseAuditRules } from "../src/audit/audit-rules.ts";
import { readAudit } from "../src/audit/read-audit.ts";
import { verifyAudit } from "../src/audit/verify-audit.ts";
import {
  ANN,
  FOLDER,
  noteNumber,
  numbersOf,
  openLog,
  pathsOf,
  readText,
  recordsOf,
  withHost,
  writeText,
} from "./audit-world.ts";

const HOUR_MS = 3_600_000;
const verify = (environment: Environment) => verifyAudit(environment, { directory: FOLDER });
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

test("rules narrow by database, collection and user", () => {
  const rules = parseAuditRules(' write@shop/orders , read@*/pay by "Doe, \\"J\\"",all by bob');
  const asks = (category: "read" | "write", user: string, database: string, collection?: string) =>
    isAskedFor(rules, category, { user, database, collection });

  expect(asks("write", "ann", "shop", "orders")).toBe(true);
  expect(asks("write", "ann", "shop")).toBe(false);
  expect(asks("write", "ann", "other", "orders")).toBe(false);
  expect(asks("read", "ann", "shop", "orders")).toBe(false);
  expect(asks("read", 'Doe, "J"', "any", "pay")).toBe(true);
  expect(asks("read", "Doe", "any", "pay")).toBe(false);
  expect(asks("read", "bob", "any")).toBe(true);
  const databases = parseAuditRules('read@zürich,write@"a,b"/pay').map(({ database }) => database);
  expect(databases).toEqual(["zürich", "a,b"]);
  for (const wrong of ["", "writes", "read@", "read/x", "read by", "read write", "read,,write"]) {
    expect(() => parseAuditRules(wrong), wrong).toThrow(/invalid audit rule/);
  }
});

test("any text of a user stays one string in one line of printable ASCII", () =>
  withHost(async ({ environment }) => {
    const name = 'a\n{"seq":1}\r\u001B[2J\u009B\u2028\u202E"\\é😀$&';
    const log = await openLog(environment);
    const details = Object.fromEntries(range(99).map((at) => [name + at, "\0".repeat(9999)]));

    log.note({ category: "login", action: "login", principal: { ...ANN, name }, outcome: "X" });
    const principal = { ...ANN, name: "\uD800".repeat(9999) };
    log.note({ category: "login", action: "login", principal, outcome: "X", details });
    await log.close();

    const [path] = await pathsOf(environment.disk);
    expect(await readText(environment.disk, path!)).toMatch(/^(?:[ -~]{1,30000}\n){5}$/);
    expect((await recordsOf(environment))[2]).toMatchObject({ user: name });
  }));

test("files follow each other by size and age, and retention removes the oldest with a record", () =>
  withHost(async ({ environment }, wait) => {
    const log = await openLog(environment, {
      fileBytes: 2000,
      fileMs: HOUR_MS,
      keepMs: 5 * HOUR_MS,
    });
    const fileCount = async () => (await pathsOf(environment.disk)).length;

    for (const number of range(12)) {
      noteNumber(log, number);
      await wait(300);
    }
    const bySize = await fileCount();
    await wait(4 * HOUR_MS);
    const byAge = await fileCount();
    noteNumber(log, 12);
    await wait(3 * HOUR_MS);
    await log.close();

    expect([bySize, byAge]).toEqual([3, 4]);
    expect(numbersOf(await recordsOf(environment))).toEqual([12]);
    expect((await verify(environment)).problem).toBeUndefined();
    await environment.disk.unlink((await pathsOf(environment.disk))[0]!);
    expect((await verify(environment)).problem?.type).toBe("removed");
  }));

test("retention by size keeps the newest files that fit", () =>
  withHost(async ({ environment }, wait) => {
    const { disk } = environment;
    const log = await openLog(environment, { fileBytes: 2000, keepBytes: 8000 });

    for (const number of range(60)) {
      noteNumber(log, number);
      await wait(300);
    }
    await log.close();

    const texts = await Promise.all((await pathsOf(disk)).map((path) => readText(disk, path)));
    expect(texts.join("").length).toBeGreaterThan(5500);
    expect(texts.join("").length).toBeLessThan(8000 + 2500);
    expect((await verify(environment)).problem).toBeUndefined();
  }));

test("a second server cannot use the folder", () =>
  withHost(async ({ environment }) => {
    await openLog(environment);

    await expect(openLog(environment)).rejects.toThrow(/AUDIT_UNAVAILABLE.*its own audit folder/);
  }));

test("after its file was removed the log goes on in a new one, and the gap shows", () =>
  withHost(async ({ environment }, wait) => {
    const log = await openLog(environment);
    await environment.disk.unlink((await pathsOf(environment.disk))[0]!);
    await wait(1000);

    noteNumber(log, 1);
    await log.close();

    expect(numbersOf(await recordsOf(environment))).toEqual([1]);
    expect((await verify(environment)).problem).toMatchObject({ type: "removed", seq: 1 });
  }));

test.each([
  ["full", { full: 1 }],
  ["failing", { writeError: 1, syncFailed: 1 }],
  ["hanging", { latencyMinMicros: 20_000_000 }],
])("while the disk is %s the queue is bounded, and the chain counts what is lost", (_what, plan) =>
  withHost(async (host, wait) => {
    const { environment } = host;
    const log = await openLog(environment, { onFailure: "continue" });
    const long = Object.fromEntries(range(11).map((at) => [`n${at}`, "\0".repeat(256)]));
    host.configureDisk(plan);

    for (const number of range(600)) {
      const details = { number, ...long };
      log.note({ category: "login", action: "login", principal: ANN, outcome: "ok", details });
    }
    await wait(3000);
    const during = [log.status, log.isBlocked];
    host.configureDisk({});
    await wait(60_000);
    const after = log.status;
    await wait(600_000);

    const numbers = numbersOf(await recordsOf(environment));
    expect([...during, after, log.status]).toEqual(["warn", false, "warn", "ok"]);
    expect(log.lostCount).toBeGreaterThan(100);
    expect(numbers).toEqual(range(600 - log.lostCount));
    expect((await verify(environment)).lostRecords).toBe(log.lostCount);
  }),
);

test("a stop does not wait for ever for a hanging disk, and fails the answers that wait", () =>
  withHost(async (host) => {
    const log = await openLog(host.environment, { sync: "answer" });
    host.configureDisk({ latencyMinMicros: 3_600_000_000 });
    const answer = addNumber(log, 1).catch((error: unknown) => error);
    const beganMs = host.environment.clock.monotonicMs();

    await log.close();

    expect(host.environment.clock.monotonicMs() - beganMs).toBeLessThan(6000);
    expect(await answer).toMatchObject({ code: "AUDIT_UNAVAILABLE", outcome: "unknown" });
  }));

test("an event that is noted with a wait survives a power cut right afterwards", () =>
  withHost(async (host) => {
    const log = await openLog(host.environment);

    await log.noteAndWait({ category: "admin", action: "setup", principal: ANN, outcome: "ok" });
    host.crash("worst-case");
    host.restart(() => undefined);

    expect((await recordsOf(host.environment)).at(-1)).toMatchObject({ action: "setup" });
  }));

function addNumber(log: AuditLog, number: number): Promise<void> {
  const members = `,"category":"write","action":"put","details":{"number":${number}}`;
  return log.whenWritten(log.add(new Map(), members, { hasBegun: true, isOrdered: true }))!;
}

test("through power cuts, kills and failing disks the chain holds, and has every answered record", async () => {
  const faults = {
    latencyMeanMicros: 2000,
    full: 0.03,
    writeError: 0.03,
    syncFailed: 0.01,
    nameError: 0.02,
  };
  const options: Partial<AuditOptions> = { sync: "answer", fileBytes: 6000, keepBytes: 1 << 20 };
  let [tornCount, answeredCount] = [0, 0];
  const tried = seeds(8);
  for (const seed of tried) {
    const answered: number[] = [];
    let next = 0;
    const serve = async (environment: Environment): Promise<void> => {
      const log = await openLog(environment, options).catch(() => undefined);
      if (log === undefined) return;
      for (;;) {
        const numbers = range(1 + environment.random.below(8)).map(() => next++);
        await Promise.all(numbers.map((number) => addNumber(log, number)));
        answered.push(...numbers);
      }
    };
    await withHost(
      async (host, wait) => {
        for (const round of range(6)) {
          host.configureDisk(round % 2 === 0 ? faults : { latencyMeanMicros: 2000 });
          host.restart(serve);
          await wait(30 + ((seed * 7 + round * 13) % 40) + (round === 2 ? 600 : 0));
          if ((seed + round) % 3 === 0 && round % 2 === 1) host.kill();
          else host.crash();
          host.configureDisk({});
          host.restart(() => undefined);
          if (answered.length === 0) continue;

          const { problem, tornBytes } = await verify(host.environment);
          const numbers = numbersOf(await recordsOf(host.environment));

          expect(problem, `seed ${seed}`).toBeUndefined();
          expect(answered.filter((number) => !numbers.includes(number))).toEqual([]);
          expect(new Set(numbers).size).toBe(numbers.length);
          tornCount += Number(tornBytes > 0);
        }
      },
      { seed },
    );
    answeredCount += answered.length;
  }

  expect(tornCount).toBeGreaterThan(0.4 * tried.length);
  expect(answeredCount).toBeGreaterThan(40 * tried.length);
});

test("a follower reads each record once, across files and a line that is half written", () =>
  withHost(async ({ environment }, wait) => {
    const { disk } = environment;
    const log = await openLog(environment, { fileBytes: 1500 });
    const seen: (number | string)[] = [];
    const follow = async (): Promise<void> => {
      for await (const item of readAudit(environment, { directory: FOLDER, follow: true })) {
        if (item.type !== "end") seen.push(item.type === "record" ? item.record.seq : item.type);
      }
    };
    const failure = follow().catch((error: unknown) => error);

    for (const number of range(20)) {
      noteNumber(log, number);
      await wait(130);
    }
    await log.close();
    const path = (await pathsOf(disk)).at(-1)!;
    const text = await readText(disk, path);
    for (const part of [text.slice(0, -40), text]) {
      await writeText(disk, path, part);
      await wait(500);
    }
    const { head, files } = await verify(environment);
    await writeText(disk, path, text.slice(0, -40));

    expect(files).toBeGreaterThan(3);
    expect(seen).toEqual(range(head.seq).map((at) => at + 1));
    expect(await failure).toMatchObject({ code: "AUDIT_NO_POSITION" });
  }));

test("records that may be lost keep no request waiting; those of requests that have begun do", () =>
  withHost(async ({ environment }, wait) => {
    const log = await openLog(environment);
    const blocksAfter = (hasBegun: boolean): boolean => {
      for (const number of range(100)) {
        const members = `,"category":"read","action":"${String(number).padEnd(50_000)}"`;
        log.add(new Map(), members, { hasBegun, isOrdered: true });
      }
      return log.isBlocked;
    };

    const blocks = [blocksAfter(false), blocksAfter(true)];
    await wait(60_000);

    expect([...blocks, log.isBlocked]).toEqual([false, true, false]);
  }));

test.each(["write@shop*", 'write@"*"'])(
  "the rule %s is refused, since it would audit nothing",
  (rule) => {
    expect(() => parseAuditRules(rule)).toThrow(/BAD_OPTION/);
  },
);
