import { type Freshness, type HostedDatabase, hostedExecutor } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

test("a program's own database is asked for stale reads through its replica", () =>
  withDatabase(newStorage(), async (database) => {
    const { version } = await database.kv.put("a", 1);
    const asked: Freshness[] = [];
    const relaxed = (freshness: Freshness): HostedDatabase => {
      asked.push(freshness);
      return database;
    };
    const own = { getRaw: () => undefined, replica: { relaxed } } as unknown as HostedDatabase;
    const executor = hostedExecutor(own);
    const get = { type: "get", key: "a" } as const;

    const stale = await executor.execute(get, {
      consistency: { consistency: "local", minVersion: 7 },
    });
    const linearizable = await executor.execute(get, {});

    expect([stale?.version, linearizable]).toEqual([version, undefined]);
    expect(asked).toEqual([{ maxStalenessMs: Infinity, minVersion: 7 }]);
  }));

test("a program's own database is asked to drop a collection", () =>
  withDatabase(newStorage(), async (database) => {
    await database.collection("c").insert({});
    const own = { documents: (name: string) => database.documents(name) } as HostedDatabase;

    expect(await hostedExecutor(own).execute({ type: "drop", collection: "c" }, {})).toBe(true);
  }));

test("a program's own database gets no request and no transaction that has claims", () =>
  withDatabase(newStorage(), async (database) => {
    const own = {
      documents: (name: string) => database.documents(name),
      begin: () => database.begin(),
    };
    const [executor, as] = [hostedExecutor(own as HostedDatabase), { claims: { sub: "ada" } }];

    expect(() => executor.execute({ type: "count", collection: "c", query: {} }, as)).toThrow(
      '"as"',
    );
    await expect(executor.begin(as)).rejects.toThrow('"as"');
  }));

test("a program's own database begins a transaction without the options that a server adds", () =>
  withDatabase(newStorage(), async (database) => {
    const own = { begin: (options) => database.begin(options) } as HostedDatabase;

    const transaction = await hostedExecutor(own).begin({ retryOf: "1", writeBytesMax: 1 });

    expect(transaction.isOpen).toBe(true);
    await transaction.execute({ type: "rollback" }, {});
  }));
