import { type DocumentValue, ObjectId, decodeDocument, encodeDocument } from "@kvs/codec";
import { KvsError } from "@kvs/env";
import {
  type DataRequest,
  type DatabaseExecutor,
  Encoded,
  FrameWriter,
  REQUEST_FORMATS,
  type RequestContext,
  RequestCode,
} from "@kvs/protocol/internal";
import { type SimHost } from "@kvs/sim";
import { expect, test } from "vitest";
import { type AuditRecord } from "../src/audit/audit-format.ts";
import { auditGuard } from "../src/audit/audit-guard.ts";
import { type AuditOptions } from "../src/audit/audit-log.ts";
import { type ServerOptions } from "../src/server/server-options.ts";
import { ANN, FOLDER, openLog, recordsOf, withHost } from "./audit-world.ts";
import { type Message, type Peer } from "./peer.ts";
import { type World, keyOf, withServer } from "./world.ts";

const { BEGIN, COMMIT, COUNT, DELETE, DROP, FIND, GET, INSERT, PUT, ROLLBACK, WITHIN } =
  RequestCode;

interface AuditedWorld extends World {
  readonly host: SimHost;
  readonly client: Peer;
  /** The records of requests, once what is queued has been written. */
  readonly requests: () => Promise<AuditRecord[]>;
}

function audited(
  audit: Partial<AuditOptions>,
  body: (world: AuditedWorld) => Promise<void>,
  server: Partial<ServerOptions> = {},
): Promise<unknown> {
  const options = { server: { ...server, audit: { directory: FOLDER, ...audit } } };
  return withServer(options, async (world) => {
    const host = world.simulation.host("server");
    const requests = async (): Promise<AuditRecord[]> => {
      await world.sleep(300);
      return requestsIn(await recordsOf(host.environment));
    };
    await body({ ...world, host, client: await world.peer(), requests });
  });
}

function requestsIn(records: readonly AuditRecord[]): AuditRecord[] {
  return records.filter(({ category }) => category !== "server" && category !== "login");
}

function brief({ action, collection, outcome, count }: AuditRecord): string {
  const words = [action, collection, outcome, count] as (string | number | undefined)[];
  return words.filter((each) => each !== undefined).join(" ");
}

const put = (key: string, value: DocumentValue = 1): DocumentValue[] => [
  keyOf(key),
  encodeDocument(value),
];
const codeOf = (answer: Message): DocumentValue | undefined => (answer[1] === 0 ? "ok" : answer[2]);

async function begin(client: Peer, options = {}): Promise<[number, string]> {
  return (await client.fields(BEGIN, encodeDocument(options))) as [number, string];
}

test("a record says who did what, where, and how it ended; like requests in a row share a line", () =>
  audited({ rules: "all", sync: "periodic" }, async ({ client, requests, metric }) => {
    for (const key of ["a", "b", "c"]) await client.ask(PUT, ...put(key, "private"));
    await client.ask(PUT, ...put("a"), 0);
    await client.ask(PUT, ...put("d"));
    await client.ask(DELETE, keyOf("absent"));
    await client.ask(INSERT, "orders", [encodeDocument({ _id: "private" }), encodeDocument({})]);
    await client.ask(FIND, "orders", encodeDocument({ filter: { _id: "private" } }), 10);
    await client.ask(FIND, "orders", encodeDocument({ filter: { a: { $private: 1 } } }), 10);
    await client.ask(GET, keyOf("a"));

    const records = await requests();
    expect(records.map(brief)).toEqual([
      "put ok 3",
      "put VERSION_MISMATCH",
      "put ok",
      "delete ok",
      "insert orders ok",
      "find orders ok",
      "find orders QUERY_UNKNOWN_OPERATOR",
      "get ok",
    ]);
    const who = { userType: "anonymous", address: "client", client: "peer", database: "app" };
    expect(records[1]).toMatchObject({ ...who, node: "node-1", category: "write", effect: "none" });
    expect(records.slice(3, 5)).toMatchObject([{ changed: false }, { items: 2 }]);
    expect(JSON.stringify(records)).not.toContain("private");
    expect(metric("kvs_audit_records_total")).toBeGreaterThanOrEqual(10);
  }));

test("mixed reads and writes share lines, but not across an administrative request", () =>
  audited({ rules: "all", sync: "periodic" }, async ({ client, requests }) => {
    for (const step of ["a", "b", "drop", "c", "d"]) {
      if (step === "drop") await client.ask(DROP, "c");
      await client.ask(INSERT, "c", [encodeDocument({})]);
      await client.ask(GET, keyOf(step));
    }

    const lines = ["insert c ok 2", "get ok 2", "drop c ok", "insert c ok 3", "get ok 3"];
    expect((await requests()).map(brief)).toEqual(lines);
  }));

test("rules choose the requests; refusals and a backup are recorded wherever they come from", () =>
  audited(
    { rules: "write@app/orders,read@shop/pay,denied" },
    async ({ client, requests }) => {
      for (const name of ["orders", "other", "secret"]) {
        await client.ask(INSERT, name, [encodeDocument({})]);
        await client.ask(COUNT, name, encodeDocument({}));
        await client.ask(DROP, name);
      }
      await client.ask(PUT, ...put("a"));
      await client.ask(RequestCode.COPY, 1);

      expect((await requests()).map(brief)).toEqual([
        "insert orders ok",
        "drop orders ok",
        "insert secret FORBIDDEN",
        "count secret FORBIDDEN",
        "drop secret FORBIDDEN",
        expect.stringMatching(/^copy /),
      ]);
    },
    { authorize: ({ collection }) => collection !== "secret" },
  ));

test("a rule for reads records a write that returns its document, and no other write", () =>
  audited({ rules: "read@app/pay" }, async ({ client, requests }) => {
    await client.ask(INSERT, "pay", [encodeDocument({ _id: 1 })]);
    const operations = [{ type: "delete", query: { filter: { _id: 1 } } }] as const;

    for (const returns of [undefined, "before", undefined] as const) {
      const frame = new FrameWriter();
      const { fields, kind, write } = REQUEST_FORMATS.modify;
      frame.beginRequest(fields, 1000, kind.code, 10_000);
      write(frame, { type: "modify", collection: "pay", operations, onError: "undo", returns });
      frame.end();
      client.connection.send(frame.take());
    }

    expect((await requests()).map(brief)).toEqual(["modify pay ok"]);
  }));

test("the rule `admin` records a write that bypasses validation, and a new collection with options", () =>
  audited({ rules: "admin@app/pay" }, async ({ client, requests }) => {
    const operations = [{ type: "insert", content: encodeDocument({}) }] as const;

    await client.ask(RequestCode.CREATE_COLLECTION, "pay", encodeDocument({ validator: {} }));
    await client.ask(RequestCode.CREATE_COLLECTION, "pay", null);
    for (const bypassValidation of [false, true, false]) {
      const frame = new FrameWriter();
      const { fields, kind, write } = REQUEST_FORMATS.modify;
      frame.beginRequest(fields, 1000, kind.code, 10_000);
      write(frame, {
        type: "modify",
        collection: "pay",
        operations,
        onError: "undo",
        bypassValidation,
      });
      frame.end();
      client.connection.send(frame.take());
    }

    const records = await requests();
    expect(records.map(brief)).toEqual(["createCollection pay ok", "modify pay ok"]);
    expect(records[1]).toMatchObject({ category: "write", bypassValidation: true });
  }));

test("a rule for any collection of a pipeline records it, with all of them", () =>
  audited({ rules: "read@app/pay,write@app/copy" }, async ({ client, requests }) => {
    const [joining, copying] = [{ $unionWith: "pay" }, { $out: "copy" }].map((stage) =>
      encodeDocument({ pipeline: [stage] }),
    );

    await client.ask(
      RequestCode.AGGREGATE,
      "staff",
      encodeDocument({ pipeline: [] }),
      ["copy"],
      10,
    );
    await client.ask(RequestCode.AGGREGATE, "staff", joining!, ["pay"], 10);
    await client.ask(RequestCode.AGGREGATE_INTO, "staff", copying!, [], "copy", false);

    expect(await requests()).toMatchObject([
      { action: "aggregate", outcome: "ok", collection: "staff", reads: ["pay"] },
      { action: "aggregateInto", outcome: "ok", collection: "staff", into: "copy" },
    ]);
  }));

test("a pipeline cannot hide what it reads behind long names, nor that it bypasses validation", () =>
  audited({ rules: 'read@app/"my, pay"', data: "values" }, async ({ client, requests }) => {
    const padding = Array.from({ length: 63 }, (_, n) => `${"é".repeat(126)}${n}`);
    const reads = [...padding, "my, pay"];
    const pipeline = encodeDocument({ pipeline: [{ $unionWith: "my, pay" }, { $out: "copy" }] });

    await client.ask(RequestCode.AGGREGATE_INTO, "staff", pipeline, reads, "copy", true);

    expect(await requests()).toMatchObject([{ outcome: "ok", reads, bypassValidation: true }]);
  }));

test("a rule for writes records what removes the documents of its collection", () =>
  audited({ rules: "write@app/pay" }, async ({ client, requests }) => {
    await client.ask(INSERT, "staff", [encodeDocument({})]);

    await client.ask(RequestCode.RENAME_COLLECTION, "staff", "pay", true);
    await client.ask(RequestCode.DROP_DATABASE);

    expect((await requests()).map(brief)).toEqual(["renameCollection staff ok", "dropDatabase ok"]);
  }));

test("a reader of changes is recorded when it gets some", () =>
  audited({ rules: "read@app/pay" }, async ({ client, requests }) => {
    const watch = (from: DocumentValue | undefined): Promise<Message> =>
      client.fields(RequestCode.WATCH, null, true, from ?? null, 0, 10, null);
    await client.ask(RequestCode.START_CHANGES, null);
    const [token] = await watch(undefined);

    await watch(token);
    await client.ask(INSERT, "pay", [encodeDocument({})]);
    await watch(token);

    expect((await requests()).map(brief)).toEqual(["watch ok"]);
  }));

test("a transaction with a recorded request has one record of its end, however it ends", () =>
  audited({ rules: "write" }, async ({ client, requests, sleep }) => {
    const written = async (key: string, options = {}): Promise<[number, string]> => {
      const begun = await begin(client, options);
      await client.ask(WITHIN, begun[0], PUT, ...put(key));
      return begun;
    };
    const [reading] = await begin(client);
    await client.ask(WITHIN, reading, GET, keyOf("a"));
    await client.ask(COMMIT, reading);

    const all = [
      await written("a"),
      await written("b"),
      await written("c", { timeoutMs: 100 }),
      await written("d"),
    ];
    const [version] = await client.fields(COMMIT, all[0]![0]);
    await client.ask(ROLLBACK, all[1]![0]);
    await sleep(1000);
    const late = codeOf(await client.ask(COMMIT, all[2]![0]));
    client.connection.close();

    const records = await requests();
    const of = (id: string) => records.filter(({ transaction }) => transaction === id).map(brief);
    expect(all.map(([, id]) => of(id))).toEqual([
      ["put ok", "commit ok"],
      ["put ok", "rollback ok"],
      ["put ok", `commit ${late as string}`],
      ["put ok", "rollback ok"],
    ]);
    expect(records).toHaveLength(8);
    expect(records[4]).toMatchObject({ category: "write", version });
  }));

test("with `wait`, audited requests wait for a full disk, in order, and those that time out have no effect", () =>
  audited({ rules: "write", sync: "periodic" }, async (world) => {
    const { client, host, server, sleep, requests } = world;
    const other = await world.peer();
    const [transaction] = await begin(other);
    await other.ask(WITHIN, transaction, PUT, ...put("t"));
    host.configureDisk({ full: 1 });
    await sleep(300);

    client.send(
      [1, PUT, 500, ...put("late")],
      [2, PUT, 9000, ...put("a", 1)],
      [3, PUT, 9000, ...put("a", 2)],
    );
    const read = codeOf(await other.ask(GET, keyOf("a")));
    other.send([4, COMMIT, 500, transaction]);
    await sleep(2000);
    const during = [client.answers.length, (await server.health()).checks.audit];
    host.configureDisk({});
    await client.answerTo(3);

    expect([read, ...during]).toEqual(["ok", 2, "fail"]);
    expect(codeOf(await client.answerTo(1))).toMatch(/AUDIT_UNAVAILABLE|DEADLINE_EXCEEDED/);
    expect(decodeDocument((await client.fields(GET, keyOf("a")))[0] as Uint8Array)).toBe(2);
    for (const key of ["late", "t"]) expect((await client.fields(GET, keyOf(key)))[0]).toBeNull();
    expect((await requests()).map(brief)).toEqual(["put ok", "rollback ok", "put ok 2"]);
    expect(await server.health()).toMatchObject({ checks: { audit: "ok" }, audit_lost_records: 0 });
  }));

test("with `continue`, requests go on while the disk hangs, also if answers wait for records", () =>
  audited({ rules: "write", sync: "answer", onFailure: "continue" }, async (world) => {
    const { client, host, server, sleep, metric, requests } = world;
    host.configureDisk({ latencyMinMicros: 30_000_000 });

    for (const key of ["a", "b"]) await client.fields(PUT, ...put(key));
    const during = [(await server.health()).status, metric("kvs_audit_failing")];
    host.configureDisk({});
    await sleep(40_000);

    expect(during).toEqual(["degraded", 1]);
    expect((await requests()).map(brief)).toEqual(["put ok", "put ok"]);
  }));

test.each<[string, RequestCode, DocumentValue[]]>([
  ["put ok", PUT, put("a")],
  ["get ok", GET, [keyOf("a")]],
  ["count c ok", COUNT, ["c", encodeDocument({})]],
  ["find c ok", FIND, ["c", encodeDocument({}), 10]],
  ["drop c FORBIDDEN", DROP, ["c"]],
])(
  "a power cut right after the answers leaves %s only with sync `answer`",
  async (line, code, fields) => {
    for (const sync of ["answer", "periodic"] as const) {
      await audited(
        { rules: "all", sync },
        async ({ client, host }) => {
          host.configureDisk({ latencyMinMicros: 20_000 });
          await client.ask(code, ...fields);

          host.crash("worst-case");
          host.restart(() => undefined);

          const kept = requestsIn(await recordsOf(host.environment)).map(brief);
          expect(kept).toEqual(sync === "answer" ? [line] : []);
        },
        { authorize: ({ request }) => request.type !== "drop" },
      );
    }
  },
);

test("with default settings, the record of an acknowledged drop survives a power cut", () =>
  audited({}, async ({ client, host }) => {
    host.configureDisk({ latencyMinMicros: 20_000 });
    await client.ask(DROP, "c");

    host.crash("worst-case");
    host.restart(() => undefined);

    expect(requestsIn(await recordsOf(host.environment)).map(brief)).toEqual(["drop c ok"]);
  }));

test("reads that wait for their records keep their own values", () =>
  audited({ rules: "read", sync: "answer" }, async ({ client }) => {
    for (const key of ["a", "b"]) await client.ask(PUT, ...put(key, key));

    client.send([1, GET, 9000, keyOf("a")], [2, GET, 9000, keyOf("b")]);
    const found = [await client.answerTo(1), await client.answerTo(2)];

    expect(found.map((answer) => decodeDocument(answer[2] as Uint8Array))).toEqual(["a", "b"]);
  }));

/** The records of requests to an executor that answers each with `answer`. */
async function recordsFor(
  options: Partial<AuditOptions>,
  requests: readonly (readonly [DataRequest, unknown?, RequestContext?])[],
): Promise<AuditRecord[]> {
  let records: AuditRecord[] = [];
  await withHost(async ({ environment }) => {
    const log = await openLog(environment, options);
    const caller = { principal: ANN, database: "app", client: "", end() {}, onEnd() {} };
    let answer: unknown;
    const inner = {
      execute: () => (answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer)),
    };
    const executor = auditGuard(environment.clock, log)(
      inner as unknown as DatabaseExecutor,
      caller,
    );
    for (const [request, given, context = {}] of requests) {
      answer = given;
      await Promise.resolve(executor.execute(request, context)).catch(() => undefined);
    }
    await log.close();
    records = requestsIn(await recordsOf(environment));
  });
  return records;
}

const encoded = (value: DocumentValue): Encoded => new Encoded(encodeDocument(value));
const PUT_A = { type: "put", key: new Encoded(keyOf("a")), value: encoded({ n: 1 }) } as const;

test("a repeated write is marked, and an unknown outcome is told without the error's text", async () => {
  const write = { session: 1, sequence: 1, floor: 1, isRepeated: true };
  const lost = new KvsError("NOT_LEADER", "private", { outcome: "unknown" });

  const records = await recordsFor({}, [
    [PUT_A, lost],
    [PUT_A, 1, { write }],
    [PUT_A, 1],
  ]);

  expect(records).toMatchObject([
    { outcome: "NOT_LEADER", effect: "unknown" },
    { repeated: true },
    {},
  ]);
  expect(records[2]).not.toHaveProperty("repeated");
  expect(JSON.stringify(records)).not.toContain("private");
});

test("`keys` adds keys and ids, `values` filters and values, and both are bounded", async () => {
  const id = new ObjectId("0123456789abcdef01234567");
  const update = {
    type: "update",
    query: encoded({ filter: { a: 1 } }),
    content: encodeDocument({ b: 2n ** 60n }),
  } as const;
  const deep = Array.from({ length: 90 }).reduce<DocumentValue>((inner) => [inner], 1);
  const requests = [
    [PUT_A, 1],
    [{ type: "insert", collection: "c", documents: [encoded({ x: "y" })] }, [id]],
    [{ type: "modify", collection: "c", operations: [update], onError: "undo" }, { matched: 3 }],
    [{ ...PUT_A, value: new Encoded(new Uint8Array([0xc1])) }, 1],
    [{ ...PUT_A, value: encoded("v".repeat(9000)) }, 1],
    [{ ...PUT_A, value: encoded(deep) }, 1],
    [{ type: "batch", operations: Array.from({ length: 100_000 }, () => PUT_A) }, 1],
  ] as const;

  const [keys, values] = [
    await recordsFor({ data: "keys" }, requests),
    await recordsFor({ data: "values" }, requests),
  ];

  expect(keys.slice(0, 3).map(({ data }) => data)).toEqual([{ key: "a" }, undefined, undefined]);
  expect(keys.slice(1, 3)).toMatchObject([{ newIds: [id.toString()] }, { matched: 3 }]);
  expect(values.slice(0, 5).map(({ data }) => data)).toEqual([
    { key: "a", value: { n: 1 } },
    { documents: [{ x: "y" }] },
    {
      operations: [{ type: "update", query: { filter: { a: 1 } }, content: { b: `${2n ** 60n}` } }],
    },
    { key: "a", value: "0xc1" },
    { key: "a", value: "... 9003 bytes" },
  ]);
  expect(JSON.stringify(values[5])).toMatch(/[^[]\[{20}"\.\.\."/);
  for (const last of [keys.at(-1)!, values.at(-1)!]) {
    expect(last).toMatchObject({ items: 100_000 });
    expect(JSON.stringify(last)).toMatch(/^.{4000,5000}$/);
  }
});

test("no secret of an account or a node is recorded, even with `values`", async () => {
  const secret = new Uint8Array(32).fill(0xab);
  const verifier = { salt: secret, iterations: 4096, storedKey: secret, serverKey: secret };
  const key = { id: "k1", hash: secret };
  const change = {
    action: "createUser",
    name: "bob",
    grant: ["read"],
    verifier,
    proof: secret,
    key,
  } as const;
  const node = { token: "abababab", name: "n2", address: "n2:1", attempt: "abababab", version: 1 };

  const records = await recordsFor({ data: "values" }, [
    [{ type: "changeAccounts", change }],
    [{ type: "addNode", name: "n2", ttlMs: 1 }, { token: "abababab" }],
    [{ type: "joinCluster", node }, { secret }],
  ]);

  expect(records.map((record) => record["change"] ?? record["member"])).toEqual([
    { action: "createUser", name: "bob", setsPassword: true, apiKeyId: "k1", grant: ["read"] },
    "n2",
    "n2",
  ]);
  expect(JSON.stringify(records)).not.toMatch(/abababab|171,171/);
});

test("a waiting write that takes several turns to begin holds back those behind it", () =>
  withHost(async (host, wait) => {
    const log = await openLog(host.environment, { sync: "periodic" });
    const caller = { principal: ANN, database: "app", client: "", end() {}, onEnd() {} };
    const begun: string[] = [];
    let release = (): void => undefined;
    const execute = ({ type }: DataRequest, { hold }: RequestContext): Promise<number> => {
      begun.push(type);
      if (type === "batch") release = hold!();
      return Promise.resolve(1);
    };
    const executor = auditGuard(host.environment.clock, log)(
      { execute } as unknown as DatabaseExecutor,
      caller,
    );
    host.configureDisk({ full: 1 });
    await executor.execute(PUT_A, {});
    await wait(300);

    void executor.execute({ type: "batch", operations: [] }, {});
    host.configureDisk({});
    await wait(1000);
    const last = executor.execute({ type: "delete", key: PUT_A.key }, {});
    await wait(1000);
    const held = [...begun];
    release();
    await last;

    expect([held, begun]).toEqual([
      ["put", "batch"],
      ["put", "batch", "delete"],
    ]);
  }));

test.for([
  { rules: "denied", code: "FORBIDDEN", lines: ["begin FORBIDDEN"] },
  { rules: "denied@other,write", code: "FORBIDDEN", lines: [] },
  { rules: "all", code: "NOT_LEADER", lines: [] },
] as const)("a begin that fails with $code leaves $lines by $rules", ({ rules, code, lines }) =>
  withHost(async ({ environment }) => {
    const log = await openLog(environment, { rules });
    const caller = { principal: ANN, database: "app", client: "", end() {}, onEnd() {} };
    const refusal = new KvsError(code, "refused", { outcome: "none" });
    const inner = { begin: () => Promise.reject(refusal) } as unknown as DatabaseExecutor;

    const begun = auditGuard(environment.clock, log)(inner, caller).begin({});

    expect(await begun.catch((error: unknown) => error)).toBe(refusal);
    await log.close();
    expect(requestsIn(await recordsOf(environment)).map(brief)).toEqual(lines);
  }),
);

test("a record names the subject of db.as, also within its transaction, and no other claim", () =>
  audited({ rules: "all" }, async ({ client, requests }) => {
    const as = [RequestCode.AS, encodeDocument({ sub: "ada", email: "private" })] as const;
    const count = [COUNT, "orders", encodeDocument({})] as const;
    await client.ask(...count);
    await client.ask(...as, ...count);
    await client.ask(...count);
    const [transaction] = await client.fields(...as, BEGIN, encodeDocument({}));
    await client.ask(WITHIN, transaction!, ...count);

    const records = await requests();
    expect(records.map((each) => each["as"])).toEqual([undefined, "ada", undefined, "ada"]);
    expect(JSON.stringify(records)).not.toContain("private");
  }));

test("a purge from a client names its job, and bytes that are no query or update name nothing", async () => {
  const broken = new Uint8Array([0xc1]);
  const modify = { type: "modify", collection: "_kvs.queue.mail", onError: "undo" } as const;

  const records = await recordsFor({ data: "keys" }, [
    [
      {
        ...modify,
        operations: [
          { type: "delete", query: encoded({ filter: { $and: [{ _id: { $in: ["a"] } }] } }) },
        ],
      },
      {},
    ],
    [{ ...modify, operations: [{ type: "delete", query: new Encoded(broken) }] }, {}],
    [{ ...modify, operations: [{ type: "update", query: encoded(null), content: broken }] }, {}],
  ]);

  expect(records.map(({ category, jobs, data }) => [category, jobs, data])).toEqual([
    ["admin", "purge", { ids: ["a"] }],
    ["admin", "purge", undefined],
    ["admin", undefined, undefined],
  ]);
});
