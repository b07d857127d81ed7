import { createHash, createHmac } from "node:crypto";
import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { describe, expect, test } from "vitest";
import { parseAuditKeys } from "../src/audit/audit-keys.ts";
import { type AuditOptions } from "../src/audit/audit-log.ts";
import { readAudit } from "../src/audit/read-audit.ts";
import { type VerifyAuditOptions, verifyAudit } from "../src/audit/verify-audit.ts";
import {
  FOLDER,
  noteNumber,
  openLog,
  pathsOf,
  readText,
  recordsOf,
  writeText,
} from "./audit-world.ts";

const KEY = encodeUtf8("k".repeat(32));
const OTHER_KEY = encodeUtf8("o".repeat(32));
const real = createNodeEnvironment();

/** A run for each of the options. Each is a file of seven lines: its first, a start, four events, a stop. */
async function written(...runs: Partial<AuditOptions>[]) {
  const environment: Environment = { ...real, disk: new MemoryDisk() };
  const { disk } = environment;
  for (const options of runs) {
    const log = await openLog(environment, options);
    for (let number = 0; number < 4; number++) noteNumber(log, number);
    await log.close();
  }
  const paths = await pathsOf(disk);
  const rewrite = async (file: number, change: (text: string) => string | Uint8Array) =>
    writeText(disk, paths[file]!, change(await readText(disk, paths[file]!)));
  return {
    environment,
    paths,
    rewrite,
    edit: (file: number, change: (lines: string[]) => string[]) =>
      rewrite(file, (text) => change(text.split(/(?<=\n)/)).join("")),
    verify: (options: Partial<VerifyAuditOptions> = {}) =>
      verifyAudit(environment, { directory: FOLDER, ...options }),
  };
}

test("the chain runs through files and restarts, and anybody can compute it", async () => {
  const { environment, paths, verify } = await written({}, { key: KEY });

  let hash = "0".repeat(64);
  for (const [file, path] of paths.entries()) {
    for (const line of (await readText(environment.disk, path)).trimEnd().split("\n")) {
      const digest = file === 0 ? createHash("sha256") : createHmac("sha256", KEY);
      hash = digest.update(hash + line.slice(0, line.lastIndexOf(',"hash"'))).digest("hex");
      expect(JSON.parse(line)).toMatchObject({ hash });
    }
  }

  expect(await verify({ keys: [KEY], fromSeq: 8 })).toEqual({
    firstSeq: 8,
    head: { seq: 14, hash },
    files: 1,
    lostRecords: 0,
    crashes: 0,
    isStopped: true,
    tornBytes: 0,
  });
});

describe.each([
  ["without a key", undefined],
  ["with a key", KEY],
])("%s, at every line of the middle file", (_name, key) => {
  type Edit = (lines: string[], at: number) => string[];
  const replace =
    (from: string | RegExp, to: string): Edit =>
    (lines, at) =>
      lines.with(at, lines[at]!.replace(from, to));
  const insert =
    (line: (lines: string[], at: number) => string): Edit =>
    (lines, at) =>
      lines.toSpliced(at, 0, line(lines, at));

  test.each<[string, string, Edit, number[]?]>([
    ["changed", "another node", replace('"n1"', '"n2"')],
    ["changed", "another hash", replace(/"hash":"\w{8}/, '"hash":"00000000')],
    ["changed", "a greater number", replace(/"seq":/, '"seq":9')],
    ["changed", "a smaller number", replace(/"seq":\d+/, '"seq":2')],
    ["changed", "broken JSON", replace('"time"', '"time')],
    ["changed", "zeros", replace(/"time".{20}/, "\0".repeat(26))],
    ["removed", "a missing line", (lines, at) => lines.toSpliced(at, 1), [0, 1, 2, 3, 4, 5]],
    ["inserted", "a forged line", insert((lines, at) => lines[at]!.replace('"n1"', '"n2"'))],
    ["inserted", "a line twice", insert((lines, at) => lines[at - 1]!), [1, 2, 3, 4, 5, 6]],
    ["inserted", "a later line", insert((lines) => lines[6]!), [0, 1, 2, 3, 4, 5]],
    ["inserted", "an empty line", insert(() => "\n")],
    [
      "reordered",
      "two lines swapped",
      (lines, at) => lines.toSpliced(at, 2, lines[at + 1]!, lines[at]!),
      [0, 1, 2, 3, 4, 5],
    ],
  ])("verify says %s of %s, and names the line", async (type, _what, change, places) => {
    for (const at of places ?? [0, 1, 2, 3, 4, 5, 6]) {
      const { paths, edit, verify } = await written({ key }, { key }, { key });
      await edit(1, (lines) => change(lines, at));

      const { problem, head } = await verify({ keys: key && [key] });

      const file = paths[1]!.slice(FOLDER.length + 1);
      expect(problem).toMatchObject({ type, file, line: at + 1, seq: 8 + at });
      expect(head.seq).toBe(7 + at);
    }
  });
});

test("a missing file is named by its records; a missing first file is allowed only by fromSeq", async () => {
  const { environment, paths, verify } = await written({}, {}, {});

  await environment.disk.unlink(paths[1]!);
  const middle = await verify();
  await environment.disk.unlink(paths[0]!);

  expect(middle.problem).toMatchObject({
    type: "removed",
    message: "records 8 to 14 were removed",
  });
  expect((await verify()).problem).toMatchObject({ type: "removed", seq: 1 });
  expect((await verify({ fromSeq: 14 })).problem).toMatchObject({ type: "removed", seq: 14 });
  expect((await verify({ fromSeq: 15 })).problem).toBeUndefined();
});

test("only a head that was kept shows a cut end, also after the server has gone on from there", async () => {
  const { environment, edit, verify } = await written({});
  const { head } = await verify();

  await edit(0, (lines) => lines.slice(0, 4));
  const [alone, cut] = [await verify(), await verify({ head })];
  await (await openLog(environment)).close();

  expect(alone).toMatchObject({ isStopped: false, head: { seq: 4 } });
  expect(alone.problem).toBeUndefined();
  expect(cut.problem).toMatchObject({ type: "cut", line: 5, seq: 5 });
  expect(await verify({ head })).toMatchObject({ crashes: 1, problem: { type: "rewritten" } });
});

test("a torn last write is no tampering, and the next start cuts it off and says so", async () => {
  const { environment, edit, verify } = await written({});
  await edit(0, (lines) => lines.slice(0, 6).with(3, `${"\0".repeat(99)}\n`));

  const torn = await verify();
  await (await openLog(environment)).close();

  expect(torn.problem).toBeUndefined();
  expect(torn.head.seq).toBe(3);
  expect((await verify()).problem).toBeUndefined();
  const start = (await recordsOf(environment))[4];
  expect(start).toMatchObject({ action: "start", lastRun: "crash", tornBytes: torn.tornBytes });
});

test.each<[string, (lines: string[]) => string[], string]>([
  ["zeros before a later write", (lines) => lines.with(3, "\0\0\0\n"), "changed"],
  ["an edit in the last write", (lines) => lines.slice(0, 6).with(3, "{edited\n"), "changed"],
  ["bytes after a stop", (lines) => [...lines, '{"seq":8'], "inserted"],
])("%s count as tampering, which a start does not cut off", async (_what, change, type) => {
  const { environment, paths, edit, verify } = await written({});
  await edit(0, change);
  const [before, text] = [await verify(), await readText(environment.disk, paths[0]!)];

  await (await openLog(environment)).close();

  expect(before.problem?.type).toBe(type);
  expect((await verify()).problem).toEqual(before.problem);
  expect(await readText(environment.disk, paths[0]!)).toBe(text);
});

test("with keys, each file needs one of them", async () => {
  const changed = await written({ key: KEY }, { key: OTHER_KEY });
  const without = await written({ key: KEY }, {});

  expect((await changed.verify({ keys: [KEY, OTHER_KEY] })).problem).toBeUndefined();
  await expect(changed.verify({ keys: [KEY] })).rejects.toThrow(
    /AUDIT_BAD_KEY.*does not contain that key/,
  );
  await expect(changed.verify()).rejects.toThrow(/AUDIT_BAD_KEY.*--key-file/);
  expect((await without.verify({ keys: [KEY] })).problem).toMatchObject({
    type: "unkeyed",
    seq: 8,
  });
});

test("a key that changes while the log is open begins a new file", async () => {
  const environment = { ...createNodeEnvironment(), disk: new MemoryDisk() };
  let key = KEY;
  const log = await openLog(environment, { key: () => key.slice() });

  key = OTHER_KEY;
  noteNumber(log, 1);
  await log.close();

  const verify = (keys: Uint8Array[]) => verifyAudit(environment, { directory: FOLDER, keys });
  expect((await verify([KEY, OTHER_KEY])).problem).toBeUndefined();
  await expect(verify([KEY])).rejects.toThrow(/AUDIT_BAD_KEY.*does not contain that key/);
});

test("a key file may come from Windows, and a short key is refused without being shown", () => {
  expect(parseAuditKeys(`\uFEFF# old\r\n${"k".repeat(32)}\r\n\r\n`, "f")).toEqual([KEY]);
  expect(() => parseAuditKeys("hunter2", "f")).toThrow(/^(?!.*hunter2).*at least 32/);
  expect(() => parseAuditKeys("k\0".repeat(32), "f")).toThrow(/UTF-16/);
});

test("files with CRLF and a byte order mark verify and can be continued; UTF-16 is named as the cause", async () => {
  const { environment, rewrite, verify } = await written({}, {});
  for (const file of [0, 1])
    await rewrite(file, (text) => `\uFEFF${text.replaceAll("\n", "\r\n")}`);

  await (await openLog(environment)).close();
  const verdict = await verify();
  await rewrite(0, (text) => new Uint8Array(Buffer.from(text, "utf16le")));

  expect(verdict).toMatchObject({ head: { seq: 17 }, crashes: 0 });
  expect(verdict.problem).toBeUndefined();
  await expect(verify()).rejects.toThrow(/AUDIT_UNREADABLE.*UTF-16/);
});

test("reading continues after any position, and refuses one that is not in the log", async () => {
  const { environment, paths } = await written({}, {});
  const records = await recordsOf(environment);
  const seqsAfter = async (seq: number, hash = records[seq - 1]!.hash): Promise<number[]> => {
    const seqs: number[] = [];
    for await (const item of readAudit(environment, { directory: FOLDER, after: { seq, hash } })) {
      if (item.type !== "end") seqs.push(item.type === "record" ? item.record.seq : -1);
    }
    return seqs;
  };

  for (const { seq } of records) {
    expect(await seqsAfter(seq)).toEqual(records.slice(seq).map((each) => each.seq));
  }
  await expect(seqsAfter(3, records[0]!.hash)).rejects.toThrow(
    /a different record now has that number/,
  );
  await expect(seqsAfter(15, records[0]!.hash)).rejects.toThrow(/ends before that record/);
  await environment.disk.unlink(paths[0]!);
  expect(await seqsAfter(7)).toHaveLength(7);
  await expect(seqsAfter(6)).rejects.toThrow(/AUDIT_NO_POSITION.*removed/);
});
