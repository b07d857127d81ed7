import { expect, test } from "vitest";

import { FRAME_LOG, readFrames } from "../../src/copies/hot-copy-format.ts";
import { copyOf, inPieces } from "../copy-fixture.ts";
import { SMALL, newStorage, put, withStore } from "../fixture.ts";

/** The mark in a segment's header: docs/formats/wal.md. */
const MARK = { from: 52, to: 60 } as const;

test("the last log segment of a hot copy is not marked as continued, although the store's log has continued", async () => {
  const storage = newStorage();
  const copy = await withStore(storage, async (store) => {
    const other = store.hotCopy()[Symbol.asyncIterator]();
    await other.next(); // this second copy keeps the log, so the first one has several segments
    await store.batch([put("before", "x".repeat(40_000))]);
    async function* whileWriting(): AsyncGenerator<Uint8Array> {
      for await (const piece of store.hotCopy()) {
        yield piece;
        if (piece[8] === FRAME_LOG) await store.batch([put("later", "y".repeat(40_000))]);
      }
    }
    return copyOf(whileWriting());
  });

  const marks: number[][] = [];
  for await (const { kind, position, payload } of readFrames(inPieces(copy))) {
    const isHeader = kind === FRAME_LOG && Number.isInteger(position / SMALL.segmentBytes!);
    if (isHeader) marks.push([...new Set(payload.subarray(MARK.from, MARK.to))]);
  }
  expect(marks.at(-2)).toEqual([0xcc]);
  expect(marks.at(-1)).toEqual([0]);
});
