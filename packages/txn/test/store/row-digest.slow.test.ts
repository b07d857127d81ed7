import { ByteWriter } from "@kvs/codec";
import { expect, test } from "vitest";
import { type DigestOptions, type RowDigest, digestRows } from "../../src/store/row-digest.ts";
import { MAIN_TREE, type Mutation } from "../../src/index.ts";
import { del, newStorage, put, withStore } from "../fixture.ts";
import { SEALED } from "../sealed-fixture.ts";

const OTHER_TREE = MAIN_TREE + 1;
const ROWS = [
  ...Array.from({ length: 600 }, (_, at) => put(`k${100 + at}`, "value")),
  put("a", "x".repeat(9000), OTHER_TREE),
];

/** The clock stands still, so the batch has the same version in each store, unless it `isLate`. */
function digestOf(
  rows: readonly Mutation[],
  options: Partial<DigestOptions> = {},
  { isLate = false, isUnlike = false } = {},
): Promise<RowDigest> {
  return withStore(
    newStorage(),
    async (store, environment) => {
      await store.openTree("other");
      if (isLate) await store.batch([del("none")]);
      await store.batch(rows);
      if (isUnlike) {
        await store.openTree("empty");
        await store.batch([put("gone", "soon")]);
        await store.batch([del("gone")]);
        await store.compact();
      }
      const snapshot = store.snapshot();
      if (isUnlike) await store.batch([put("k100", "later")]);
      const usual = { snapshot, after: undefined, partBytes: 1000, partsMax: 256 };
      return digestRows(environment, store, { ...usual, pause: () => undefined, ...options });
    },
    { store: isUnlike ? SEALED : {} },
  );
}

test("empty trees, deleted rows, later writes and encryption do not count, but versions do", async () => {
  const digest = await digestOf(ROWS);

  expect(await digestOf(ROWS, {}, { isUnlike: true })).toEqual(digest);
  expect(await digestOf(ROWS, {}, { isLate: true })).not.toEqual(digest);
});

test("a digest goes on behind its last part, and tells pause of every byte", async () => {
  let paused = 0;
  const first = await digestOf(ROWS, { partsMax: 2, pause: (count) => void (paused += count) });
  const rest = await digestOf(ROWS, { after: first.parts[1]!.last });

  expect([first.isEnd, first.parts[0]!.rowCount, paused, rest.isEnd]).toEqual([
    false,
    50,
    2000,
    true,
  ]);
  expect([...first.parts, ...rest.parts]).toEqual((await digestOf(ROWS)).parts);
  expect(await digestOf(ROWS, { after: rest.parts.at(-1)!.last })).toEqual({
    parts: [],
    isEnd: true,
  });
  await expect(digestOf(ROWS, { pause: () => Promise.reject(new Error("stop")) })).rejects.toThrow(
    "stop",
  );
});

test.each([
  ["missing", del("k100")],
  ["missing", del("a", OTHER_TREE)],
  ["extra", put("k333x", "")],
  ["extra", put("z", "")],
  ["extra", put("b", "", OTHER_TREE)],
  ["altered", put("k649", "valuf")],
])("a row that is %s changes a hash: %#", async (_, change) => {
  const digests = [await digestOf(ROWS), await digestOf([...ROWS, change])];

  const [before, after] = digests.map(({ parts }) => parts.map(({ hash }) => hash));

  expect(after).not.toEqual(before);
});

// Nodes of different releases compare these hashes.
test("the hash of a part chains runs of 256 KiB of its rows, beginning with zeros", () =>
  withStore(newStorage(), async (store, environment) => {
    // Each row takes 14 bytes beside its value, so the first two end a run exactly.
    await store.batch([
      put("a", "x".repeat(131_058)),
      put("b", "y".repeat(131_058)),
      put("c", "z"),
    ]);
    const runs = [new ByteWriter(), new ByteWriter()];
    let count = 0;
    for await (const { key, value, version } of store.scan()) {
      const run = runs[count++ >> 1]!;
      run.varint(MAIN_TREE);
      for (const bytes of [key, value]) run.varBytes(bytes);
      run.u64(version);
    }
    const options = {
      snapshot: store.snapshot(),
      after: undefined,
      partBytes: 1 << 20,
      pause: () => undefined,
    };

    const { parts } = await digestRows(environment, store, { ...options, partsMax: 1 });

    const hash = runs.reduce<Uint8Array>(
      (before, run) => environment.hashes!.sha256(before, run.view()),
      new Uint8Array(32),
    );
    expect(parts).toMatchObject([{ rowCount: 3, bytes: (256 << 10) + 13, hash }]);
    await expect(digestRows(environment, store, { ...options, partsMax: 0 })).rejects.toThrow(
      "a digest has room for a part",
    );
  }));
