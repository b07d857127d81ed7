import { type DocumentValue } from "@kvs/codec";
import {
  type Batches,
  type Executor,
  type FoundDocument,
  JOBS_MAX,
  type JobOptions,
  type JobState,
  type Queue,
  exactReads,
  existingQueue,
  unlessForbidden,
} from "@kvs/protocol/internal";
import type { Call } from "../call.ts";
import { nextInTime } from "../cursors.ts";
import { notFound } from "../errors.ts";
import { type Reply, json } from "../reply.ts";
import { DATABASE, type Route } from "../route.ts";
import {
  COUNT,
  FLAG,
  type Fields,
  type Schema,
  TEXT,
  VALUE,
  choice,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";

/** The server holds a whole list of jobs in memory, and a thousand jobs may have a gigabyte. */
const LIST_BYTES_MAX: number = 4 << 20;

const QUEUE = `${DATABASE}/queues/{queue}` as const;
const STATS: Fields = {
  ready: COUNT,
  delayed: COUNT,
  running: COUNT,
  failed: COUNT,
  oldestMs: described(COUNT, "How long the oldest ready job has been waiting."),
};
const DATE = described(VALUE, "A date, in Extended JSON.");
const LIMITS: Fields = { attempts: COUNT, timeoutMs: COUNT };
const JOB: Schema = {
  title: "Job",
  ...output(
    { key: TEXT, data: VALUE, attempt: COUNT, addedAt: DATE },
    { runAt: DATE, startedAt: DATE, failedAt: DATE, error: TEXT, ...LIMITS },
  ),
};

/** The leader counts and lists jobs, because its clock says which are ready. */
export const QUEUE_ROUTES: readonly Route[] = [
  {
    name: "listQueues",
    at: `GET ${DATABASE}/queues`,
    summary:
      "Lists the queues that the caller may see, with job counts for those that the caller may read.",
    requests: ["collections", "aggregate"],
    answers: { 200: listOf(output({ name: TEXT }, STATS)) },
    isAlone: true,
    isOfLeader: true,
    async run(call) {
      const queues: object[] = [];
      for (const name of await call.db.queues()) {
        call.requireTime();
        queues.push({ name, ...(await call.db.queue(name).stats().catch(unlessForbidden)) });
      }
      return json(queues);
    },
  },
  {
    name: "getQueue",
    at: `GET ${QUEUE}`,
    summary: "Counts the jobs of a queue by their state.",
    requests: ["aggregate", "collections"],
    answers: { 200: output({ name: TEXT, ...STATS }) },
    isAlone: true,
    isOfLeader: true,
    async run(call) {
      const queue = await queueOf(call);
      return json({ name: queue.name, ...(await queue.stats()) });
    },
  },
  {
    name: "listJobs",
    at: `GET ${QUEUE}/jobs`,
    summary:
      "Lists the jobs in one state: waiting jobs in queue order, and failed jobs newest first.",
    requests: ["find", "aggregate", "collections"],
    query: {
      state: described(choice("ready", "delayed", "running", "failed"), "Default: failed."),
      limit: { type: "integer", minimum: 1, maximum: JOBS_MAX, description: "Default: 100." },
    },
    answers: {
      200: output({
        items: listOf(JOB),
        isCut: described(FLAG, "Whether the list was truncated after 4 MiB of jobs."),
      }),
    },
    isAlone: true,
    isOfLeader: true,
    run: listJobs,
  },
  {
    name: "addJob",
    at: `POST ${QUEUE}/jobs`,
    summary:
      "Adds a job, unless the queue already has a job with the same key. The first job creates the queue.",
    requests: ["addJobs", "scheduleJobs"],
    body: input({ data: VALUE }, { key: TEXT, delayMs: COUNT, runAt: DATE, ...LIMITS }),
    answers: { 200: output({ added: FLAG }) },
    async run(call) {
      const { data, ...options } = call.body<JobOptions & { data: DocumentValue }>();
      return json({ added: await call.db.queue(call.parameter("queue")).add(data, options) });
    },
  },
  {
    name: "retryJobs",
    at: `POST ${QUEUE}/retry`,
    summary: "Makes failed or delayed jobs ready to run now, and resets their attempts.",
    requests: ["modify", "aggregate", "collections"],
    body: selection("failed", "delayed"),
    answers: { 200: output({ retried: COUNT }) },
    isAlone: true,
    run: async (call) => json({ retried: await (await queueOf(call)).retry(call.body()) }),
  },
  {
    name: "purgeJobs",
    at: `POST ${QUEUE}/purge`,
    summary: "Removes jobs that are not running.",
    requests: ["modify", "aggregate", "collections"],
    body: selection("failed", "delayed", "ready", "all"),
    answers: { 200: output({ purged: COUNT }) },
    isAlone: true,
    run: async (call) => json({ purged: await (await queueOf(call)).purge(call.body()) }),
  },
];

function selection(...states: string[]): Schema {
  const state = described(
    choice(...states),
    "The state of the jobs to select. Default: failed, or any of these states if a key is given.",
  );
  return input({}, { state, key: described(TEXT, "Selects only the job with this key.") });
}

function queueOf(call: Call, database = call.db): Promise<Queue> {
  return existingQueue(database, call.parameter("queue"), () => notFound("queue"));
}

/** Calls `Queue.jobs` over an executor whose query gives exact values, and ends after `LIST_BYTES_MAX`. */
async function listJobs(call: Call): Promise<Reply> {
  const { state = "failed", limit } = call.asked.query as { state?: JobState; limit?: number };
  let [leftBytes, isCut] = [LIST_BYTES_MAX, false];
  const bounded = (all: Batches<FoundDocument>): Batches<FoundDocument> => ({
    async next(itemsMax) {
      const { signal } = call.asked.exchange;
      const { items, isEnd } = await nextInTime(all, signal, itemsMax, leftBytes);
      for (const { data } of items) leftBytes -= data.length;
      isCut = leftBytes <= 0 && !isEnd;
      if (isCut) await all.close();
      return { items, isEnd: isEnd || isCut };
    },
    close: () => all.close(),
  });
  const execute: Executor["execute"] = (request, context) => {
    if (request.type !== "find") return call.execute(request, context);
    const found = exactReads(call).execute(request, context) as Batches<FoundDocument>;
    return bounded(found) as never;
  };
  const database = call.databaseOver({ execute, begin: (options) => call.begin(options) });
  const jobs = await (await queueOf(call, database)).jobs(state, { limit });
  const show = ([name, value]: [string, unknown]) =>
    [name, name === "attempt" || name in LIMITS ? value : call.data(value ?? null)] as const;
  const items = jobs.map((job) => Object.fromEntries(Object.entries(job).map(show)));
  return json({ items, isCut });
}
