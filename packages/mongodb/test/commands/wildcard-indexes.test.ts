import { expect, test } from "vitest";
import { startGateway } from "../world.ts";

test("a driver creates, lists, uses and drops wildcard indexes, and gets MongoDB's errors", async () => {
  await using world = await startGateway();
  const products = (await world.connect()).db("shop").collection("products");
  const key = { shop: 1, "$**": 1 } as const;
  const wildcardProjection = { attrs: 1 };
  await products.insertMany([1, 2, 3].map((size) => ({ shop: 1, attrs: { size } })));

  const name = await products.createIndex(key, { wildcardProjection });

  expect((await products.indexes())[1]).toEqual({ v: 2, key, name, wildcardProjection });
  expect(await products.find({ shop: 1, "attrs.size": 2 }).explain("executionStats")).toMatchObject(
    {
      queryPlanner: { winningPlan: { inputStage: { stage: "IXSCAN", indexName: "shop_1_$**_1" } } },
      executionStats: { nReturned: 1, totalDocsExamined: 1 },
    },
  );
  await expect(products.createIndex(key)).rejects.toMatchObject({ code: 67 });
  await expect(products.insertOne({ shop: [1] })).rejects.toMatchObject({ code: 7_246_301 });
  await expect(products.find().hint(key).toArray()).rejects.toMatchObject({ code: 291 });
  await products.dropIndex(name);
  expect(await products.indexes()).toHaveLength(1);
});
