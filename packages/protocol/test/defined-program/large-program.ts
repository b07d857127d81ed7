/** The parts of a program with 50 different collections, each of 16 fields and two indexes, and six calls on each. */
export const LARGE_PROGRAM = {
  imports: `import * as z from "zod";
    import { type Database, defineDatabase } from "@kvs/protocol";
    export declare const handle: Database;
    export { z, defineDatabase };`,
  schemas: fifty(
    (n) => `export const S${n} = z.object({
      name${n}: z.string().trim(), count: z.int().default(0), state: z.enum(["new", "s${n}"]), at: z.date(),
      note: z.string().optional(), done: z.boolean().default(false), tags: z.array(z.string()).default([]),
      address: z.object({ city${n}: z.string(), geo: z.object({ lat: z.number(), lon: z.number() }) }).optional(),
      lines: z.array(z.object({ sku${n}: z.string(), price: z.number(), amount: z.int() })),
    });`,
  ),
  definition: `export const db = handle.with(defineDatabase({ collections: {
    ${fifty((n) => `c${n}: { schema: S${n}, indexes: [{ key: { name${n}: 1 }, unique: true }, { key: { "address.city${n}": 1, at: -1 } }] },`)}
  } }));`,
  calls: fifty(
    (n) => `export async function use${n}() {
      const c = db.collection("c${n}");
      const id = await c.insert({ name${n}: "a", state: "new", at: new Date(), lines: [] });
      await c.get(id);
      await c.find({ filter: { "lines.sku${n}": "a" }, sort: { at: -1 }, projection: { count: 1 } }).toArray();
      await db.transaction((tx) => tx.collection("c${n}").update(id, { $inc: { count: 1 }, $set: { done: true } }));
      await c.aggregate([{ $match: { count: { $gt: 1 } } }, { $project: { name${n}: 1 } }]).toArray();
      await c.deleteMany({ state: "s${n}" });
    }`,
  ),
};

function fifty(line: (n: number) => string): string {
  return Array.from({ length: 50 }, (_, n) => line(n)).join("\n");
}
