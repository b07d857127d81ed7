/** The limits of capped collections, and tailable cursors. */
import { type DocumentValue } from "@kvs/codec";
import { type Call, type Options, type Scenario } from "./scenario.ts";

const create = (options: Options): Call => ({ method: "createCollection", options });
const insert = (...ids: readonly DocumentValue[]): Call => ({
  method: "insertMany",
  operand: ids.map((_id, n) => ({ _id, n })),
});
const tail = (count: number, filter: DocumentValue = {}, options: Options = {}): Call => ({
  method: "tail",
  filter,
  operand: count,
  options,
});
const scenario = (...calls: readonly Call[]): Scenario => ({ documents: [], calls });

export const CAPPED_SCENARIOS: readonly Scenario[] = [
  // Each document has 21 bytes as BSON, so three fit exactly.
  scenario(
    create({ capped: true, size: 63 }),
    insert(9, 3, 7),
    insert(1),
    insert(9, 3),
    { method: "insertMany", operand: [{ _id: 5, long: "x".repeat(100) }] },
    insert(4),
    insert(8, 7, 6, 5, 4, 3),
    { method: "changeCollection", options: { size: 1000, max: 4 } },
    insert(20, 10),
    { method: "changeCollection", options: { max: 1 } },
    insert(0),
  ),
  // An eviction frees the key of a unique index.
  scenario(
    create({ capped: true, size: 4096, max: 2 }),
    { method: "createIndex", operand: { n: 1 }, options: { unique: true } },
    insert("b", "a"),
    { method: "insertMany", operand: [{ _id: "c", n: 1 }] },
    { method: "insertMany", operand: [{ _id: "d", n: 2 }] },
    insert("e"),
    { method: "find", filter: { n: { $gte: 0 } }, options: { sort: { n: 1, _id: 1 } } },
  ),
  scenario(
    create({ capped: true, size: 4096, max: 4 }),
    insert(3, 1, 2),
    tail(3),
    { method: "updateOne", filter: { _id: 1 }, operand: { $set: { n: 7 } } },
    insert(0, 9),
    { method: "updateOne", filter: { _id: 9 }, operand: { $set: { n: 7 } } },
    tail(2),
    insert(5, 4),
    { method: "deleteOne", filter: { _id: 5 } },
    tail(1),
    insert(11, 12, 13),
    insert(14, 15, 16),
    tail(1),
  ),
  scenario(
    create({ capped: true, size: 4096 }),
    insert("z", "y", "x"),
    tail(2, { n: { $gt: 0 } }, { projection: { n: 0 } }),
    insert("b", "a"),
    tail(1),
  ),
  scenario(create({ capped: true, size: 4096 }), insert(1), tail(1, {}, { sort: { n: 1 } })),
  scenario(create({ insertionOrder: true }), insert(1), tail(1), {
    method: "changeCollection",
    options: { size: 100 },
  }),
  scenario(create({ capped: true })),
];
