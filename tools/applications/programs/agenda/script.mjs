/**
 * A queue of jobs with several workers: each job runs once, also when it is unique, fails or is cancelled.
 * Agenda keeps finished jobs, so the queue starts with 99 of them for each new one.
 */
import assert from "node:assert/strict";
import { MongoBackend, MongoChangeStreamNotificationChannel } from "@agendajs/mongo-backend";
import { Agenda } from "agenda";
import { MongoClient } from "mongodb";
import { USERS, everyUser, finish, step, until, uri } from "../steps.mjs";

const JOBS_OF_EACH = 25;
const FINISHED_JOBS = 99 * USERS * JOBS_OF_EACH;
const db = (await new MongoClient(uri).connect()).db();
const jobs = db.collection("agendaJobs");
const sent = [];
const errors = [];

async function newWorker(name, options = {}) {
  const backend = new MongoBackend({ mongo: db, ensureIndex: true });
  const agenda = new Agenda({ backend, name, processEvery: 1000, ...options });
  agenda.on("error", (error) => errors.push(error.message));
  await agenda.ready;
  return agenda;
}

/** What Agenda leaves of a job that ran some minutes ago. */
function finishedJob(minutes) {
  const time = new Date(Date.now() - minutes * 60_000);
  const job = { name: "send", type: "normal", priority: 0, data: { number: -minutes } };
  return { ...job, nextRunAt: null, lockedAt: null, lastRunAt: time, lastFinishedAt: time };
}

await jobs.insertMany(Array.from({ length: FINISHED_JOBS }, (_, at) => finishedJob(at + 1)));
const workers = await everyUser((user) => newWorker(`worker ${user}`));
for (const agenda of workers) {
  agenda.define("send", async ({ attrs }) => void sent.push(attrs.data.number));
  agenda.define("fail", () => Promise.reject(new Error("the mailbox is full")));
}

await step("each job runs once, whichever worker takes it", async () => {
  await everyUser((user) => workers[user].start());
  await everyUser(async (user) => {
    for (let at = 0; at < JOBS_OF_EACH; at++) {
      await workers[user].now("send", { number: user * JOBS_OF_EACH + at });
    }
  });
  const count = USERS * JOBS_OF_EACH;
  // Counting reads the whole queue, so it begins only after the jobs have run.
  await until(() => sent.length >= count);
  const finished = { lastFinishedAt: { $ne: null } };
  await until(async () => (await jobs.countDocuments(finished)) === FINISHED_JOBS + count);
  assert.deepEqual(
    sent.toSorted((a, b) => a - b),
    Array.from({ length: count }, (_, at) => at),
  );
});

await step("a worker's poll passes over the finished jobs", async () => {
  const poll = () => db.collection("system.profile").findOne({ "command.query.name": "send" });
  await db.setProfilingLevel("all");
  await until(poll);
  await db.setProfilingLevel("off");
  const { keysExamined, docsExamined } = await poll();
  const examined = keysExamined + docsExamined;
  assert.ok(examined < FINISHED_JOBS / 100, `it examined ${examined} keys and documents`);
});

await step("a unique job that all workers save exists once", async () => {
  await jobs.createIndex({ "data.day": 1 }, { unique: true, sparse: true });
  await everyUser((user) => {
    const job = workers[user].create("report", { day: "monday" });
    return job.unique({ "data.day": "monday" }).schedule("in 1 hour").save();
  });
  assert.equal(await jobs.countDocuments({ name: "report" }), 1);
});

await step("a failure is recorded", async () => {
  await workers[0].now("fail");
  await until(() =>
    jobs.findOne({ name: "fail", failReason: "the mailbox is full", failCount: 1 }),
  );
});

await step("jobs are listed and cancelled", async () => {
  await everyUser((user) => workers[user].schedule("in 1 hour", "remind", { user }));
  assert.equal((await workers[0].queryJobs({ name: "remind" })).total, USERS);
  const counts = await everyUser((user) => workers[user].cancel({ name: "remind" }));
  assert.equal(
    counts.reduce((sum, count) => sum + count),
    USERS,
  );
});

await step("a worker that does not poll hears of a job through a change stream", async () => {
  await everyUser((user) => workers[user].stop());
  const notificationChannel = new MongoChangeStreamNotificationChannel({ db });
  const listener = await newWorker("listener", { processEvery: "1 hour", notificationChannel });
  let hasRun = false;
  listener.define("wake", async () => void (hasRun = true));
  await listener.start();
  await until(async () => (await workers[0].now("wake")) && hasRun);
  await listener.stop();
});

await step("no worker has met an error", () => assert.deepEqual(errors, []));
finish();
