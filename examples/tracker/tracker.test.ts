import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { migrate, open } from "kvsdb";
import { tracker } from "./definition.ts";
import { createTeam } from "./server/create-team.ts";
import { closeIssue } from "./server/close-issue.ts";

const [ADA, BOB, EVE] = ["ada@example.com", "bob@example.com", "eve@example.com"];
const FORBIDDEN = { code: "FORBIDDEN" };

/** Ada owns a team with one issue. Bob is a member, and Eve is a stranger. */
async function setUp(t: TestContext) {
  const handle = await open(":memory:");
  t.after(() => handle.close());
  await migrate(handle, tracker); // stores the schemas, indexes and rules
  const db = handle.with(tracker); // adds the types
  const [ada, bob, eve] = [ADA, BOB, EVE].map((email) => db.as({ email }));
  const team = await createTeam(db, ADA, "Website");
  await ada.collection("members").insert({ team, email: BOB });
  const issue = await ada.collection("issues").insert({ team, title: "Fix it", author: ADA });
  return { db, ada, bob, eve, team, issue };
}

test("only members see a team's issues", async (t) => {
  const { bob, eve } = await setUp(t);
  assert.equal(await bob.collection("issues").count(), 1);
  assert.equal(await eve.collection("issues").count(), 0);
});

test("only the owner adds members", async (t) => {
  const { bob, eve, team } = await setUp(t);
  await assert.rejects(eve.collection("members").insert({ team, email: EVE }), FORBIDDEN);
  await assert.rejects(bob.collection("members").insert({ team, email: EVE }), FORBIDDEN);
});

test("a member can leave, but cannot remove others", async (t) => {
  const { bob, team } = await setUp(t);
  await assert.rejects(bob.collection("members").deleteOne({ team, email: ADA }), FORBIDDEN);
  await bob.collection("members").deleteOne({ team, email: BOB });
  assert.equal(await bob.collection("issues").count(), 0);
});

test("nobody writes in another user's name", async (t) => {
  const { bob, team } = await setUp(t);
  const forged = { team, title: "I quit", author: ADA };
  await assert.rejects(bob.collection("issues").insert(forged), FORBIDDEN);
});

test("the migration marks old crashes as urgent", async (t) => {
  const handle = await open(":memory:");
  t.after(() => handle.close());
  const old = { team: "a", title: "It crashes", author: ADA, status: "open", createdAt: new Date() };
  await handle.collection("issues").insert(old);
  await migrate(handle, tracker);
  assert.equal(await handle.collection("issues").count({ priority: "urgent" }), 1);
});

test("only a member can close an issue, and its author gets one email", async (t) => {
  const { db, issue } = await setUp(t);
  assert.equal(await closeIssue(db, EVE, issue), false);
  await Promise.all([closeIssue(db, BOB, issue), closeIssue(db, BOB, issue)]);
  const jobs = await db.queue("mail").jobs("ready");
  assert.deepEqual(jobs.map((job) => job.data.to), [ADA]);
});

test("nobody replaces a file, and a removed member loses access to it", async (t) => {
  const { ada, bob, team, issue } = await setUp(t);
  const file = { team, issue, name: "plan.txt", bytes: new Uint8Array(3) };
  const id = await ada.collection("attachments").insert(file);
  await assert.rejects(bob.collection("attachments").update(id, { $set: { bytes: new Uint8Array(1) } }), FORBIDDEN);
  await assert.rejects(bob.collection("attachments").delete(id), FORBIDDEN);
  await ada.collection("members").deleteOne({ team, email: BOB });
  assert.equal(await bob.collection("attachments").get(id), undefined);
  await assert.rejects(bob.collection("attachments").insert(file), FORBIDDEN);
});
