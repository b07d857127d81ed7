/** Engines as programs of earlier releases open them. */
import { type NumberedWrite } from "@kvs/protocol";
import { type CommitPipe } from "@kvs/txn";
import { expect, test } from "vitest";
import {
  DatabaseEngine,
  type EngineParts,
  type EnginePipe,
  enginePartsOf,
} from "../../src/index.ts";
import { newStorage, withRows } from "../fixture.ts";

const NUMBER: NumberedWrite = { session: 1, sequence: 1, floor: 0, isRepeated: false };

test.each([true, false])(
  "a pipe learns the number of a write; it has `numbered`: %s",
  (hasNumbered) =>
    withRows(newStorage(), async (_rows, store, environment) => {
      const parts: EngineParts = await enginePartsOf(environment, store, "data");
      const calls: unknown[] = [];
      const pipeFor = (write?: NumberedWrite): CommitPipe => ({
        propose: (batch, origin, writer) => {
          calls.push({ write, origin });
          return parts.pipe.propose(batch, origin, writer);
        },
      });
      const pipe: EnginePipe = {
        ...pipeFor(),
        tellsPlaces: true,
        ...(hasNumbered && { numbered: pipeFor }),
      };
      const engine = await DatabaseEngine.open(environment, { ...parts, pipe });
      const database = engine.database("default");
      await database.kv.put("k", 1);
      const [key, value] = [new Uint8Array([1]), new Uint8Array([0])];

      await database.putRaw(key, value, { write: NUMBER, ttlMs: undefined, ifVersion: undefined });

      expect(calls.at(-1)).toEqual(hasNumbered ? { write: NUMBER } : { origin: NUMBER });
      await engine.close();
    }),
);

test("changes are logged above a pipe, and values expire by its time", () =>
  withRows(newStorage(), async (_rows, store, environment) => {
    let nowMs = environment.clock.wallMs();
    const pipe: EnginePipe = { propose: (batch) => store.propose(batch), nowMs: () => nowMs };
    const parts = await enginePartsOf(environment, store, "data");
    const engine = await DatabaseEngine.open(environment, { ...parts, pipe });
    const database = engine.database("default");
    const things = database.collection("things");
    const feed = things.watch();
    await feed.token();

    await things.insertMany([{ _id: 2 }, { _id: 1 }]);
    await database.kv.put("k", 1, { ttlMs: 60_000 });
    nowMs += 120_000;

    for await (const { changes } of feed) {
      expect(changes).toMatchObject([{ id: 2 }, { id: 1 }]);
      break;
    }
    expect(await database.kv.get("k")).toBeUndefined();
    await engine.close();
  }));

test("the parts of an engine may inherit their members, as the instance of a class does", () =>
  withRows(newStorage(), async (_rows, store, environment) => {
    const parts: EngineParts = Object.create(await enginePartsOf(environment, store, "data"));
    const engine = await DatabaseEngine.open(environment, parts);
    const database = engine.database("default");

    const { version } = await database.kv.put("k", 1);

    expect(await database.stats()).toMatchObject({ version });
    await engine.close();
  }));
