/** Editors of a magazine work in Payload at once. It wraps each request in a transaction, and never repeats one. */
import assert from "node:assert/strict";
import { mongooseAdapter } from "@payloadcms/db-mongodb";
import { buildConfig, getPayload } from "payload";
import { USERS, everyUser, finish, step, uri } from "../steps.mjs";

const slug = { name: "slug", type: "text", unique: true };
const collections = [
  { slug: "users", auth: true, fields: [] },
  {
    slug: "categories",
    fields: [slug, { name: "posts", type: "join", collection: "posts", on: "category" }],
  },
  {
    slug: "posts",
    versions: { drafts: true },
    fields: [
      slug,
      { name: "title", type: "text", localized: true },
      { name: "category", type: "relationship", relationTo: "categories" },
      { name: "tags", type: "array", fields: [{ name: "tag", type: "text" }] },
    ],
  },
  { slug: "links", orderable: true, fields: [{ name: "url", type: "text" }] },
];
const config = buildConfig({
  secret: "only for this script",
  telemetry: false,
  typescript: { autoGenerate: false },
  localization: { locales: ["en", "de"], defaultLocale: "en" },
  db: mongooseAdapter({ url: uri, ensureIndexes: true }),
  collections,
});
const payload = await getPayload({ config });
const news = await payload.create({ collection: "categories", data: { slug: "news" } });
let posts;

await step("editors register and log in", async () => {
  await everyUser(async (user) => {
    const data = { email: `editor${user}@example.com`, password: "secret" };
    await payload.create({ collection: "users", data });
    assert.equal((await payload.login({ collection: "users", data })).user.email, data.email);
  });
});

await step("all create posts in one category", async () => {
  posts = await everyUser((user) => {
    const data = { slug: `post-${user}`, title: `Post ${user}`, category: news.id };
    return payload.create({ collection: "posts", data, draft: true });
  });
});

await step("each edits, translates and publishes a post of their own", async () => {
  await everyUser(async (user) => {
    const post = { collection: "posts", id: posts[user].id };
    for (const tag of ["a", "b", "c"]) {
      await payload.update({ ...post, data: { tags: [{ tag }] }, draft: true });
    }
    const data = { title: `Beitrag ${user}`, _status: "published" };
    await payload.update({ ...post, data, locale: "de" });
  });
  assert.equal((await payload.countVersions({ collection: "posts" })).totalDocs, USERS * 5);
});

await step("lists are filtered through relationships, sorted and paged", async () => {
  const where = { "category.slug": { equals: "news" }, title: { like: "beitrag" } };
  const page = { sort: "-title", limit: 3, page: 2, locale: "de" };
  const { docs, totalDocs } = await payload.find({ collection: "posts", where, ...page });
  assert.equal(totalDocs, USERS);
  assert.deepEqual(
    docs.map(({ title }) => title),
    [4, 5, 6].map((back) => `Beitrag ${USERS - back}`),
  );
});

await step("a category joins its posts", async () => {
  const found = await payload.findByID({ collection: "categories", id: news.id });
  assert.equal(found.posts.docs.length, USERS);
});

await step("a second post with one slug is refused by the field's name", async () => {
  const created = payload.create({ collection: "posts", data: { slug: "post-0" } });
  await assert.rejects(created, /slug/);
});

await step("all add to an ordered list", async () => {
  await everyUser((user) => payload.create({ collection: "links", data: { url: `/${user}` } }));
  assert.equal((await payload.count({ collection: "links" })).totalDocs, USERS);
});

await step("each deletes their post, and its versions with it", async () => {
  await everyUser((user) => payload.delete({ collection: "posts", id: posts[user].id }));
  assert.equal((await payload.countVersions({ collection: "posts" })).totalDocs, 0);
});
finish();
