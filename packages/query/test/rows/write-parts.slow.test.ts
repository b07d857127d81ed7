import { encodeDocument } from "@kvs/codec";
import { sleep } from "@kvs/env";
import { type Modification, type ModifyAnswer } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type LocalDatabase } from "../../src/index.ts";
import { type Opened, withThings } from "../indexes/fixture.ts";
import { newStorage } from "../fixture.ts";

async function modify(
  { database }: Opened,
  operations: readonly Modification[],
): Promise<ModifyAnswer> {
  const request = { type: "modify", collection: "things", operations, onError: "undo" } as const;
  return (database as LocalDatabase).executor.execute({ ...request, atomicity: "document" }, {});
}

test("a list of inserts is refused as soon as its entries of indexes fill a part", () =>
  withThings(newStorage(), async (opened) => {
    await opened.things.createIndex("numbers");
    const content = encodeDocument({ numbers: Array.from({ length: 17_000 }, (_, at) => at) });
    const list = Array.from({ length: 100 }, () => ({ type: "insert", content }) as const);

    await expect(modify(opened, list)).rejects.toMatchObject({
      code: "TXN_TOO_LARGE",
      outcome: "none",
      details: { fitting: 2 },
    });
  }));

test("a deleteMany takes a commit for each megabyte that it removes", () =>
  withThings(newStorage(), async (opened) => {
    const { things, engine } = opened;
    await things.insertMany(Array.from({ length: 6 }, () => ({ long: new Uint8Array(600_000) })));
    const before = engine.transactionFigures().committed;

    const answer = await modify(opened, [{ type: "delete", query: {}, isMany: true }]);

    expect([answer.deleted, engine.transactionFigures().committed - before]).toEqual([6, 3]);
  }));

test("closing the database ends a write of many documents after the part under way", () =>
  withThings(newStorage(), async (opened) => {
    await opened.things.insertMany(Array.from({ length: 2100 }, (_, _id) => ({ _id })));

    const deleted = modify(opened, [{ type: "delete", query: {}, isMany: true }]);
    while ((await opened.things.get(0)) !== undefined) await sleep(opened.environment.clock, 1);
    const [result] = await Promise.allSettled([deleted, opened.engine.close()]);

    expect(result).toMatchObject({ reason: { code: "TXN_CLOSED", outcome: "applied" } });
  }));

test("a numbered write of many documents is one commit, and says how many of them would fit", () =>
  withThings(newStorage(), async ({ things, database }) => {
    await things.insertMany(Array.from({ length: 7 }, () => ({ long: new Uint8Array(900_000) })));
    const operations = [{ type: "delete", query: {}, isMany: true }] as const;
    const request = { type: "modify", collection: "things", operations, onError: "undo" } as const;
    const write = { session: 2 ** 50, sequence: 1, floor: 1, isRepeated: false };
    const { executor } = database as LocalDatabase;

    const deleted = executor.execute({ ...request, atomicity: "document" }, { write });

    await expect(deleted).rejects.toMatchObject({ outcome: "none", details: { fitting: 5 } });
    expect((await things.deleteMany({}, { atomic: false })).deletedCount).toBe(7);
  }));
