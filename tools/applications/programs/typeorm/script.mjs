/** A shop's stock on TypeORM's repositories. */
import assert from "node:assert/strict";
import { DataSource, EntitySchema } from "typeorm";
import { USERS, everyUser, finish, outcomes, step, uri } from "../steps.mjs";

const Product = new EntitySchema({
  name: "Product",
  columns: {
    _id: { type: String, primary: true, objectId: true },
    sku: { type: String },
    shelf: { type: Number },
    stock: { type: Number },
    deletedAt: { type: Date, deleteDate: true },
  },
  indices: [{ columns: ["sku"], unique: true }, { columns: ["shelf", "stock"] }],
});
const options = { type: "mongodb", url: uri, entities: [Product], ignoreUndefined: true };
const source = await new DataSource(options).initialize();
const products = source.getMongoRepository(Product);

await step("the schema is synchronized, twice", async () => {
  await source.synchronize();
  await source.synchronize();
  assert.equal((await products.collectionIndexes()).length, 3);
});

await step("each user saves products", async () => {
  await everyUser((shelf) =>
    products.save(
      Array.from({ length: 20 }, (_, at) => ({ sku: `${shelf}-${at}`, shelf, stock: at })),
    ),
  );
  assert.equal(await products.count(), USERS * 20);
});

await step("one user gets an article number that all want", async () => {
  const results = await outcomes(() => products.insert({ sku: "wanted", shelf: -1, stock: 30 }));
  const codes = results.flatMap(({ reason }) => reason?.code ?? []);
  assert.deepEqual(codes, Array.from({ length: USERS - 1 }).fill(11_000));
});

await step("no more is sold than there is", async () => {
  let sold = 0;
  const available = { sku: "wanted", stock: { $gt: 0 } };
  await everyUser(async () => {
    while (await products.findOneAndUpdate(available, { $inc: { stock: -1 } })) sold++;
  });
  assert.equal(sold, 30);
});

await step("lists of updates of the same products run at once", async () => {
  await everyUser((user) => {
    const skus = Array.from({ length: 20 }, (_, at) => `0-${(at + user * 7) % 20}`);
    const update = { $inc: { stock: 1 } };
    return products.bulkWrite(skus.map((sku) => ({ updateOne: { filter: { sku }, update } })));
  });
  assert.equal((await products.findOneBy({ sku: "0-0" })).stock, USERS);
});

await step("pages, soft deletes and a pipeline agree", async () => {
  await products.softRemove(await products.findOneBy({ sku: "1-19" }));
  const query = { where: { shelf: 1 }, order: { stock: "DESC" }, skip: 1, take: 2 };
  const page = await products.find(query);
  const pipeline = [{ $match: { shelf: 1 } }, { $group: { _id: null, sum: { $sum: "$stock" } } }];
  const [{ sum }] = await products.aggregate(pipeline).toArray();
  assert.deepEqual([...page.map(({ stock }) => stock), sum], [17, 16, 190]);
});

await step("the database is dropped", async () => {
  await source.dropDatabase();
  assert.equal(await products.count(), 0);
});
finish();
