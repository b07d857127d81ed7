/** An overloaded server wastes the work that a scan does before it asks for a slot, so each kind of scan must ask early. */
import { type DocumentObject } from "@kvs/codec";
import { type Collection, type RequestContext, hostedExecutor } from "@kvs/protocol/internal";
import { expect, test, vi } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

type Scan = (users: Collection<DocumentObject>) => Promise<unknown>;

const COUNT = 20_000;
/** One batch of the storage engine, and the rest of its last leaf. */
const EXAMINED_MAX = 4400;
const LAST = { _id: COUNT - 1, mail: `user${COUNT - 1}@example.com`, visits: 1 };
const RARE = { mail: /R19999@/i };
const SUM = { $group: { _id: null, visits: { $sum: "$visits" } } };

test.each<[string, Scan, unknown]>([
  ["a count", (users) => users.countDocuments(RARE), 1],
  ["a find", (users) => users.find({ filter: RARE }).toArray(), [LAST]],
  ["a sort", (users) => users.find({ sort: { visits: 1, _id: -1 }, limit: 1 }).toArray(), [LAST]],
  ["a group", (users) => users.aggregate([SUM]).toArray(), [{ _id: null, visits: COUNT }]],
  [
    "a group of few matches",
    (users) => users.aggregate([{ $match: RARE }, SUM]).toArray(),
    [{ _id: null, visits: 1 }],
  ],
  ["a distinct", (users) => users.distinct("visits"), [1]],
])("%s asks for a slot after at most one batch", (_, scan, expected) =>
  withDatabase(newStorage(), async (database) => {
    const users = database.collection<DocumentObject>("users");
    await users.insertMany(
      Array.from({ length: COUNT }, (__, _id) => ({
        _id,
        mail: `user${_id}@example.com`,
        visits: 1,
      })),
    );
    const examinedAtRequests: number[] = [];
    const scans: RequestContext["scans"] = {
      admit: ({ examined }) => void examinedAtRequests.push(examined.documentsExamined),
      release: () => undefined,
    };
    const executor = hostedExecutor(database);
    const execute = executor.execute.bind(executor);
    vi.spyOn(executor, "execute").mockImplementation((request, context) =>
      execute(request, { ...context, scans }),
    );

    expect(await scan(users)).toEqual(expected);
    // A server lets a query examine 1,024 documents without a slot.
    expect(examinedAtRequests.find((count) => count >= 1024) ?? COUNT).toBeLessThan(EXAMINED_MAX);
  }),
);
