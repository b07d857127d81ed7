/** A library's catalogue on MikroORM, with transactions that nobody repeats. */
import assert from "node:assert/strict";
import { EntitySchema, MikroORM, UniqueConstraintViolationException } from "@mikro-orm/mongodb";
import { USERS, database, everyUser, finish, step, uri } from "../steps.mjs";

const _id = { type: "ObjectId", primary: true };
const Author = new EntitySchema({
  name: "Author",
  properties: {
    _id,
    name: { type: "string" },
    email: { type: "string", unique: true },
    visits: { type: "number" },
    books: { kind: "1:m", entity: () => Book, mappedBy: "author" },
  },
});
const Book = new EntitySchema({
  name: "Book",
  properties: {
    _id,
    title: { type: "string" },
    year: { type: "number", index: true },
    author: { kind: "m:1", entity: () => Author },
  },
});
const entities = [Author, Book];
const options = { clientUrl: uri, dbName: database, implicitTransactions: true };
const orm = await MikroORM.init({ ...options, entities });
const authorOf = (user) => ({ name: `Author ${user}`, email: `${user}@example.com`, visits: 0 });

await step("collections and indexes are made", () => orm.schema.create());

await step("each user saves an author with books", async () => {
  await everyUser((user) => {
    const em = orm.em.fork();
    const books = [0, 1, 2].map((at) => ({
      title: `Book ${user}.${at}`,
      year: 2000 + user * 3 + at,
    }));
    em.create(Author, { ...authorOf(user), books });
    return em.flush();
  });
  assert.equal(await orm.em.fork().count(Book), USERS * 3);
});

await step("transactions find their own author without an index, and change it", async () => {
  await everyUser(async (user) => {
    for (let at = 0; at < 5; at++) {
      await orm.em.fork().transactional(async (em) => {
        (await em.findOneOrFail(Author, { name: `Author ${user}` })).visits++;
      });
    }
  });
  assert.equal(await orm.em.fork().count(Author, { visits: 5 }), USERS);
});

await step("a transaction that fails leaves nothing", async () => {
  const failing = orm.em.fork().transactional(async (em) => {
    em.create(Author, authorOf("new"));
    await em.flush();
    em.create(Author, authorOf(0));
  });
  await assert.rejects(failing, UniqueConstraintViolationException);
  assert.equal(await orm.em.fork().count(Author), USERS);
});

await step("pages follow a cursor, with their relations", async () => {
  const query = { orderBy: { year: "desc" }, first: 3, populate: ["author"] };
  const first = await orm.em.fork().findByCursor(Book, query);
  const second = await orm.em.fork().findByCursor(Book, { ...query, after: first.endCursor });
  const names = second.items.map(({ author }) => author.name);
  assert.deepEqual(new Set(names), new Set([`Author ${USERS - 2}`]));
});

await step("all upsert the same authors", async () => {
  const guests = ["x", "y", "z"].map((name) => authorOf(name));
  await everyUser(() => orm.em.fork().upsertMany(Author, structuredClone(guests)));
  assert.equal(await orm.em.fork().count(Author), USERS + guests.length);
});

await step("each user removes their books", async () => {
  await everyUser(async (user) => {
    const em = orm.em.fork();
    const author = await em.findOneOrFail(
      Author,
      { name: `Author ${user}` },
      { populate: ["books"] },
    );
    await em.remove(author.books.getItems()).flush();
  });
  assert.equal(await orm.em.fork().count(Book), 0);
});
finish();
