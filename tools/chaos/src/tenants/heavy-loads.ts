/** The heavy things that the limits allow a tenant without quotas: docs/operating/limits.md, and tidy's list of pools. */
import { randomBytes } from "node:crypto";
import { type Document } from "mongodb";
import { type LoudTenant } from "./loud-tenant.ts";
import { type Protocol, postJson } from "./protocols.ts";

const MIB: number = 1 << 20;
/** The documents of one insert take about so much, which HTTP accepts. */
const INSERT_BYTES: number = 3 * MIB;
/** A prime: its multiples reach each rank once. */
const RANK_STEP = 7919;

export interface HeavyLoad {
  readonly name: string;
  /** Whether it leaves something open. All such loads also run together, in the order of the list. */
  readonly holds?: true;
  /** Whether it is left out at the least size, because it takes too long to reach a limit. */
  readonly isOnlyFull?: true;
  /** Whether it fills several pools at once, which together may be more than a server of 512 MB has. */
  readonly mayBeEvicted?: true;
  /** What it leaves open stays so until the quiet tenant has made each of its calls. */
  run(loud: LoudTenant): Promise<void>;
}

const range = <T>(length: number, make: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));
const text = (bytes: number): string => "x".repeat(bytes);
/** Words that hardly ever repeat, as the ids in a log. */
const words = (bytes: number): string =>
  randomBytes(bytes / 2)
    .toString("hex")
    .replaceAll(/.{6}/g, "$& ");
const COUNT = { $count: "n" };

/** A polygon around [0, 0], with this distance in degrees for each vertex. */
function border(vertices: number, radiusAt: (at: number) => number = () => 1): Document {
  const ring = range(vertices, (at) => {
    const angle = (2 * Math.PI * at) / vertices;
    return [Math.cos(angle), Math.sin(angle)].map((part) => +(radiusAt(at) * part).toFixed(9));
  });
  return { type: "Polygon", coordinates: [[...ring, ring[0]]] };
}

/** Inserts documents of about `bytes` each, through the protocols in turn. */
async function fill(
  protocols: readonly Protocol[],
  collection: string,
  { count, bytes }: { readonly count: number; readonly bytes: number },
  make: (at: number) => Document,
): Promise<void> {
  const atOnce = Math.min(2000, Math.ceil(INSERT_BYTES / bytes / 2));
  for (let from = 0; from < count; from += atOnce) {
    const documents = range(Math.min(atOnce, count - from), (at) => make(from + at));
    await protocols[(from / atOnce) % protocols.length]!.insert(collection, documents);
  }
}

/** Stores what several loads read: `rows` of 1 KB, `pages` of 200 KB, and one `video`. */
export async function storeCommonData(loud: LoudTenant): Promise<void> {
  const protocols = await loud.protocols();
  const count = loud.size(40_000, 1000);
  await fill(protocols, "rows", { count, bytes: 1000 }, (at) => ({
    rank: (at * RANK_STEP) % count,
    place: [(at % 100) / 1000, 0],
    tags: range(3, (tag) => `tag ${(at + tag) % 1000}`),
    note: text(900),
  }));
  const page = { note: text(200_000) };
  await fill(protocols, "pages", { count: 20, bytes: 200_000 }, () => page);
  await (
    await loud.client()
  )
    .collection("videos")
    .insert({ _id: "video", data: text(loud.size(10, 4) * MIB) });
}

export const HEAVY_LOADS: readonly HeavyLoad[] = [
  {
    name: "polygons in cursors",
    holds: true,
    async run(loud) {
      const filter = { place: { $geoWithin: { $geometry: border(loud.size(80_000, 5000)) } } };
      const later = [{ $set: { one: 1 } }, { $limit: 100_000 }, { $match: filter }];
      for (const protocol of await loud.protocols()) {
        for (const query of [{ filter }, later])
          await loud.all(range(loud.size(3, 1), () => protocol.openCursor("rows", query)));
      }
    },
  },
  {
    name: "stored borders",
    isOnlyFull: true,
    async run(loud) {
      await (await loud.client()).collection("borders").createIndex({ area: "2dsphere" });
      const area = border(100_000);
      const point = { $geometry: { type: "Point", coordinates: [0.5, 0] } };
      const protocols = await loud.protocols();
      await loud.all(protocols.map((protocol) => protocol.insert("borders", [{ area }])));
      const first = [
        { $match: { area: { $geoIntersects: point } } },
        { $geoNear: { near: point.$geometry, distanceField: "meters" } },
      ];
      await loud.all(
        protocols.flatMap((protocol) =>
          first.map((stage) => protocol.aggregate("borders", [stage, COUNT])),
        ),
      );
      // Its edges lie so close together that validating it takes all the steps that are allowed.
      const spiky = { $geometry: border(6000, (at) => (at % 2 === 0 ? 0.001 : 2)) };
      await loud.all([
        protocols[0]!.aggregate("borders", [{ $match: { area: { $geoWithin: spiky } } }]),
      ]);
    },
  },
  {
    name: "searches of large transactions",
    isOnlyFull: true,
    async run(loud) {
      await (await loud.client()).collection("logs").createIndex({ text: "search" });
      const search = [{ $search: { text: { query: "failed", path: "text" } } }, COUNT];
      const lines = (): Document[] => range(280, () => ({ text: words(8400) }));
      const protocols = await loud.protocols();
      // The first is as large as a transaction can be here; the others get what it leaves.
      for (const [at, protocol] of protocols.entries()) {
        const transaction = await protocol.begin();
        let isOpen = true;
        for (let part = 0; isOpen && part < (at === 0 ? 10 : 1); part++)
          isOpen = await loud.untilStalled([transaction.insert("logs", lines())]);
        if (isOpen) await loud.all([transaction.aggregate("logs", search)]);
      }
    },
  },
  {
    name: "imports into a search index",
    isOnlyFull: true,
    async run(loud) {
      await (await loud.client()).collection("mails").createIndex({ text: "search" });
      const search = [
        { $search: { wildcard: { query: "ab*", path: "text", allowAnalyzedField: true } } },
        COUNT,
      ];
      const importAndSearch = async (protocol: Protocol): Promise<void> => {
        await loud.all([
          protocol.insert(
            "mails",
            range(280, () => ({ text: words(8400) })),
          ),
        ]);
        await loud.all(range(4, () => protocol.aggregate("mails", search)));
      };
      await Promise.all((await loud.protocols()).map(importAndSearch));
    },
  },
  {
    name: "vectors",
    isOnlyFull: true,
    async run(loud) {
      const [dimensions, protocols] = [384, await loud.protocols()];
      const vector = (): number[] => Array.from(randomBytes(dimensions), (byte) => byte - 127.5);
      await (
        await loud.client()
      )
        .collection("meanings")
        .createIndex({ vector: "vector" }, { dimensions });
      await fill(protocols, "meanings", { count: 10_000, bytes: 3000 }, () => ({
        vector: vector(),
      }));
      const search = (protocol: Protocol, exact: boolean): Promise<unknown> =>
        protocol.aggregate("meanings", [
          { $vectorSearch: { queryVector: vector(), limit: 2000, exact } },
          COUNT,
        ]);
      await loud.all(protocols.flatMap((protocol) => range(6, (at) => search(protocol, at === 0))));
    },
  },
  {
    name: "sorts, groups and joins",
    isOnlyFull: true,
    async run(loud) {
      const pipelines = [
        [{ $sort: { rank: 1 } }, { $group: { _id: null, last: { $last: "$note" } } }],
        [{ $group: { _id: "$rank", notes: { $push: "$note" } } }, COUNT],
        [
          { $limit: 2 },
          { $lookup: { from: "rows", localField: "tags", foreignField: "tags", as: "like" } },
          COUNT,
        ],
      ];
      const protocols = await loud.protocols();
      await loud.all(protocols.map((protocol, at) => protocol.aggregate("rows", pipelines[at]!)));
      await loud.all(protocols.map((protocol) => protocol.aggregate("rows", pipelines[0]!)));
    },
  },
  {
    name: "$out, and writes of many documents",
    isOnlyFull: true,
    async run(loud) {
      const rewrite = async (protocol: Protocol): Promise<void> => {
        const copy = `copy-${protocol.name}`;
        const some = { $limit: 10_000 };
        await loud.all([protocol.aggregate("rows", [some, { $out: copy }])]);
        await loud.all([protocol.updateMany(copy, { $inc: { rank: 1 } })]);
        await loud.all([protocol.deleteMany(copy)]);
      };
      await Promise.all((await loud.protocols()).map(rewrite));
    },
  },
  {
    name: "index builds",
    isOnlyFull: true,
    async run(loud) {
      const protocols = await loud.protocols();
      const keys = [{ tags: "text" }, { tags: 1, rank: 1 }, { "$**": 1 }] as const;
      await protocols[0]!.aggregate("rows", [{ $limit: 10_000 }, { $out: "indexed" }]);
      await loud.all(protocols.map((protocol, at) => protocol.createIndex("indexed", keys[at]!)));
    },
  },
  {
    name: "long documents",
    isOnlyFull: true,
    async run(loud) {
      const protocols = await loud.protocols();
      const [native, , driver] = protocols;
      for (const protocol of [native!, driver!])
        await loud.all(range(3, () => protocol.insert("long", [{ data: text(15 * MIB) }])));
      // An empty object is one byte, and some fifty when it is decoded.
      const list = range(MIB / 2, () => ({}));
      await loud.all(protocols.map((protocol) => protocol.insert("lists", [{ list }])));
      await loud.all(
        protocols.flatMap((protocol) => [
          protocol.aggregate("lists", [{ $match: { "list.a": 1 } }]),
          protocol.openCursor("long", {}),
        ]),
      );
      for (const protocol of protocols)
        await loud.all([protocol.updateMany("long", { $inc: { n: 1 } })]);
    },
  },
  {
    name: "stored answers",
    isOnlyFull: true,
    async run(loud) {
      const body = { filter: {}, update: { $inc: { visits: 1 } } };
      const visit = (at: number): Promise<unknown> =>
        postJson(loud.login, "collections/pages/findOneAndUpdate", body, {
          headers: { "idempotency-key": `visit-${at}` },
        });
      const native = (await loud.client()).collection("pages");
      const driver = (await loud.driver()).db().collection("pages");
      for (let round = 0; round < 5; round++) {
        await loud.all([
          ...range(10, (at) => visit(10 * round + at)),
          ...range(10, () => native.findOneAndUpdate(body.filter, body.update)),
          ...range(10, () => driver.findOneAndUpdate(body.filter, body.update)),
        ]);
      }
    },
  },
  {
    name: "floods of short requests",
    isOnlyFull: true,
    async run(loud) {
      const protocols = await loud.protocols();
      const flood = (protocol: Protocol): Promise<unknown>[] =>
        range(protocol.name === "native" ? 10_000 : 1000, (at) =>
          protocol.insert("events", [{ at }]),
        );
      await loud.all(protocols.flatMap(flood));
    },
  },
  {
    name: "connections",
    holds: true,
    async run(loud) {
      await loud.driver({ minPoolSize: loud.size(300, 10), maxPoolSize: 300, maxConnecting: 50 });
      await loud.untilStalled(range(loud.size(1500, 20), () => loud.client()));
      for (let at = 0; at < loud.size(1100, 20); at++) loud.httpHead("GET", "keys/absent");
      await loud.stall();
    },
  },
  {
    name: "live queries with an import",
    holds: true,
    async run(loud) {
      const prices = (await loud.client()).collection("prices");
      const filterOf = (at: number): Document => ({ amount: { $gt: 1e6 + at } });
      const follow = async (query: object, collection = prices): Promise<void> => {
        const results = collection.find(query).live();
        await results.next();
        results.next().catch(() => undefined);
      };
      const rows = (await loud.client()).collection("rows");
      await loud.all([
        ...range(loud.size(1000, 50), (at) => follow({ filter: filterOf(at), limit: 5 })),
        ...range(loud.size(40, 2), (skip) => follow({ skip, limit: 1000 }, rows)),
      ]);
      for (let at = 0; at < loud.size(50, 2); at++)
        loud.httpHead(
          "GET",
          `collections/prices/live?filter=${encodeURIComponent(JSON.stringify(filterOf(-at)))}`,
        );
      const amounts = range(loud.size(3000, 300), (amount) => ({ amount }));
      await loud.all(
        (await loud.protocols()).map((protocol) => protocol.insert("prices", amounts)),
      );
    },
  },
  {
    name: "event streams",
    holds: true,
    async run(loud) {
      const native = (await loud.client()).collection("news");
      const driver = (await loud.driver()).db().collection("news");
      const feeds = range(loud.size(50, 2), () => native.watch());
      const streams = range(loud.size(50, 2), () => driver.watch([], { maxAwaitTimeMS: 10 }));
      await loud.all([
        ...feeds.map((feed) => feed.token()),
        ...streams.map((stream) => stream.tryNext()),
      ]);
      for (let at = 0; at < loud.size(110, 5); at++)
        loud.httpHead("GET", "collections/news/changes");
      await loud.stall();
      await loud.all(range(loud.size(10, 1), () => native.insert({ note: text(MIB) })));
      await loud.all([
        ...feeds.map((feed) => feed[Symbol.asyncIterator]().next()),
        ...streams.map((stream) => stream.tryNext()),
      ]);
    },
  },
  {
    name: "open transactions",
    holds: true,
    async run(loud) {
      const protocols = await loud.protocols();
      const write = async (protocol: Protocol, bytes: number, count: number): Promise<void> => {
        const transaction = await protocol.begin();
        for (let at = 0; at < count; at++)
          await transaction.insert("drafts", [{ note: text(bytes) }]);
      };
      // Each size takes what the larger ones have left.
      for (const [bytes, count] of [
        [MIB, 12],
        [MIB, 4],
        [MIB, 1],
        [50_000, 8],
      ] as const)
        await loud.untilRefused(protocols.map((protocol) => write(protocol, bytes, count)));
      await loud.untilStalled(
        protocols.flatMap((protocol) => range(loud.size(500, 10), () => write(protocol, 10, 1))),
      );
    },
  },
  {
    name: "idle cursors",
    holds: true,
    mayBeEvicted: true,
    async run(loud) {
      for (const protocol of await loud.protocols()) {
        const sorted = range(loud.size(2, 1), () =>
          protocol.openCursor("rows", { sort: { rank: 1 } }),
        );
        await loud.untilStalled(sorted);
        const count = protocol.name === "http" ? loud.size(110, 10) : loud.size(350, 10);
        await loud.untilStalled(range(count, () => protocol.openCursor("pages", {})));
      }
    },
  },
  {
    name: "slow uploads",
    holds: true,
    async run(loud) {
      const valves = [await loud.valve(loud.login.port), await loud.valve(loud.login.gatewayPort)];
      const count = loud.size(10, 1);
      const clients = await Promise.all(
        range(count, () => loud.client({ compression: false }, valves[0]!.port)),
      );
      const drivers = await Promise.all(range(count, () => loud.driver({}, valves[1]!.port)));
      await loud.untilStalled(drivers.map((driver) => driver.db().command({ ping: 1 })));
      for (const valve of valves) valve.stopSendingAfter(14 * MIB);
      const data = text(15 * MIB);
      // These never succeed.
      void Promise.allSettled([
        ...clients.map((client) => client.kv.put("upload", data)),
        ...drivers.map((driver) => driver.db().collection("uploads").insertOne({ data })),
      ]);
      const body = Buffer.alloc(4 * MIB - 2, " ");
      for (let at = 0; at < loud.size(60, 20); at++)
        loud.httpHead("POST", "collections/uploads/documents", 4 * MIB).write(body);
      for (let at = 0; at < loud.size(1100, 10); at++)
        loud.httpHead("POST", "collections/uploads/documents", 100).write("{");
      await loud.stall();
    },
  },
  {
    name: "slow readers",
    holds: true,
    async run(loud) {
      const valves = [await loud.valve(loud.login.port), await loud.valve(loud.login.gatewayPort)];
      const count = loud.size(20, 2);
      const clients = await Promise.all(
        range(count, () => loud.client({ compression: false }, valves[0]!.port)),
      );
      const drivers = await Promise.all(range(count, () => loud.driver({}, valves[1]!.port)));
      await loud.untilStalled(drivers.map((driver) => driver.db().command({ ping: 1 })));
      for (const valve of valves) valve.stopReading();
      // These never succeed.
      void Promise.allSettled([
        ...clients.flatMap((client) => range(3, () => client.collection("videos").get("video"))),
        ...drivers.map((driver) => driver.db().collection("videos").findOne()),
      ]);
      for (let at = 0; at < loud.size(60, 20); at++)
        loud.httpHead("GET", "collections/videos/documents/video");
      await loud.stall();
    },
  },
];
