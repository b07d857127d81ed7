import { expect, test } from "vitest";

import { newStorage, openWal, payloadOf, readAll } from "./fixture.ts";

test("records of every length around a segment's end come back", async () => {
  for (let length = 350; length < 1400; length += 1) {
    const storage = newStorage();
    const wal = await openWal(storage, { segmentBytes: 512 });
    wal.append(1, payloadOf(1, length));
    wal.append(2, payloadOf(2, 0));
    wal.append(3, payloadOf(3, 20));
    await wal.close();
    const again = await openWal(storage, { segmentBytes: 512 });
    const records = await readAll(again);
    expect(records.map(({ payload }) => payload.length)).toEqual([length, 0, 20]);
    expect(records[0]!.payload).toEqual(payloadOf(1, length));
    for (const record of records) expect(await again.read(record.start)).toEqual(record);
  }
});
