import { isKvsError } from "@kvs/env";
import { type Collection } from "@kvs/protocol";
import { connectDriver } from "../documents/document-stores.ts";
import { RowFailure } from "../suite.ts";
import { LOST_CONDITION } from "./call-tally.ts";
import { prepareJobs } from "./jobs.ts";
import type { Kind, Target, Workload } from "./workload.ts";

export type ContendedKind =
  | "increment"
  | "conditional-put"
  | "at-commit"
  | "get"
  | "get-for-update"
  | "sorted-claim"
  | "sorted-delete"
  | "jobs"
  | "driver-transaction";

export type OverloadKind = "puts" | "scans" | "updates" | ContendedKind;

/** Writes of one key, document or queue. */
export const CONTENDED_KINDS: Readonly<Record<ContendedKind, Kind>> = {
  increment: contended("increments of one key", prepareIncrements, [32, 256, 1024]),
  "conditional-put": contended(
    "reads of one key, each followed by a put with ifVersion (a success is a put that is applied or gets VERSION_MISMATCH)",
    prepareConditionalPuts,
  ),
  "at-commit": contended("transactions that $inc one document with atCommit", prepareAtCommit),
  get: contended("transactions that get and put one key", (target) =>
    prepareCallbacks(target, "get"),
  ),
  "get-for-update": contended("transactions that getForUpdate and put one key", (target) =>
    prepareCallbacks(target, "getForUpdate"),
  ),
  "sorted-claim": contended("sorted findOneAndUpdate of the oldest free ticket", (target) =>
    prepareTickets(target, (tickets) =>
      tickets.findOneAndUpdate(FREE, { $set: { state: "taken" } }, OLDEST),
    ),
  ),
  "sorted-delete": contended("sorted findOneAndDelete of the oldest free ticket", (target) =>
    prepareTickets(target, (tickets) => tickets.findOneAndDelete(FREE, OLDEST)),
  ),
  jobs: contended(
    "jobs added to one queue with 50 workers of 8 slots (a success is a completed job)",
    prepareJobs,
    [256, 1024],
  ),
  "driver-transaction": contended(
    "withTransaction of MongoDB's driver that reads and updates one document",
    prepareDriverTransactions,
    // With more callers than the driver's 100 connections, the holder of the lock waits for a
    // connection behind those who wait for the lock. That is overload, and not the peak.
    [4, 32],
  ),
};

/** Every kind of call with which `measureOverload` can overload a server. */
export const OVERLOAD_KINDS: Readonly<Record<OverloadKind, Kind>> = {
  puts: spread("puts", 1024, preparePuts),
  scans: spread("scans", 4, (target) => prepareScans(target, "count")),
  updates: spread("updates", 4, (target) => prepareScans(target, "update")),
  ...CONTENDED_KINDS,
};

const DOCUMENTS = 50_000;
const INSERT_TICKETS = 1000;
const HOT = "hot";
const FREE = { state: "free" } as const;
const OLDEST = { sort: { at: 1 } } as const;

interface Ticket {
  readonly state: string;
  readonly at: number;
}

/** Half of the peak load remains after the overload, because retries can sustain a collapse on it. */
function contended(description: string, prepare: Kind["prepare"], peakCallers = [32, 256]): Kind {
  return { description, prepare, peakCallers, recovery: { loadShare: 0.5, normalCallMs: 100 } };
}

function spread(description: string, callers: number, prepare: Kind["prepare"]): Kind {
  const recovery = { loadShare: 0, normalCallMs: 0 };
  return { description, prepare, peakCallers: [callers], recovery };
}

async function preparePuts({ database }: Target): Promise<Workload> {
  return { call: (index) => database.kv.put(`key${index % DOCUMENTS}`, index) };
}

async function prepareScans({ database }: Target, action: "count" | "update"): Promise<Workload> {
  const users = database.collection<{ mail: string; visits: number }>("users");
  await users.insertMany(
    Array.from({ length: DOCUMENTS }, (_, at) => ({ mail: `user${at}@example.com`, visits: 0 })),
  );
  return {
    call: (index) => {
      // It matches one of the last documents, so an update scans nearly all of them too.
      const filter = { mail: { $regex: `r${DOCUMENTS - 1 - (index % 500)}@`, $options: "i" } };
      if (action === "count") return users.countDocuments(filter);
      return users.updateOne(filter, { $inc: { visits: 1 } });
    },
  };
}

/** Each call adds 1 to the hot key. */
async function onHotKey({ control }: Target, call: Workload["call"]): Promise<Workload> {
  await control.kv.put(HOT, 0);
  return { call, countEffects: async () => (await control.kv.get<number>(HOT))! };
}

/** Each call adds 1 to the field `n` of the hot document. */
async function onHotDocument({ control }: Target, call: Workload["call"]): Promise<Workload> {
  const totals = control.collection<{ n: number }>("totals");
  await totals.insert({ _id: HOT, n: 0 });
  return { call, countEffects: async () => (await totals.get(HOT))!.n };
}

function prepareIncrements(target: Target): Promise<Workload> {
  return onHotKey(target, () => target.database.kv.increment(HOT));
}

/** A lost condition is not retried. No server could pace such a loop, which runs in the caller. */
function prepareConditionalPuts(target: Target): Promise<Workload> {
  const { kv } = target.database;
  return onHotKey(target, async () => {
    const { value, version } = (await kv.getEntry<number>(HOT))!;
    return kv.put(HOT, value + 1, { ifVersion: version }).catch((error: unknown) => {
      if (isKvsError(error, "VERSION_MISMATCH")) return LOST_CONDITION;
      throw error;
    });
  });
}

function prepareAtCommit(target: Target): Promise<Workload> {
  return onHotDocument(target, () =>
    target.database.transaction(async ({ atCommit }) => {
      atCommit.collection("totals").update(HOT, { $inc: { n: 1 } });
    }),
  );
}

function prepareCallbacks(target: Target, read: "get" | "getForUpdate"): Promise<Workload> {
  return onHotKey(target, () =>
    target.database.transaction(async (tx) => tx.put(HOT, (await tx[read]<number>(HOT))! + 1)),
  );
}

async function prepareDriverTransactions(target: Target): Promise<Workload> {
  const client = await connectDriver(target.mongodbUrl, { writeConcern: { w: "majority" } });
  target.undo.use(client);
  const totals = client.db("app").collection<{ _id: string; n: number }>("totals");
  return onHotDocument(target, () =>
    client.withSession((session) =>
      session.withTransaction(async () => {
        // The driver would otherwise reconnect, and retry long after the run has ended.
        if (target.undo.disposed) throw new Error("the run has ended");
        const { n } = (await totals.findOne({ _id: HOT }, { session }))!;
        await totals.updateOne({ _id: HOT }, { $set: { n: n + 1 } }, { session });
      }),
    ),
  );
}

async function prepareTickets(
  { database, control }: Target,
  take: (tickets: Collection<Ticket>) => Promise<Ticket | null | undefined>,
): Promise<Workload> {
  const stock = control.collection<Ticket>("tickets");
  await stock.createIndex({ state: 1, at: 1 });
  const tickets = database.collection<Ticket>("tickets");
  const taken = new Set<number>();
  let inserted = 0;
  let calls = 0;
  return {
    call: async () => {
      calls++;
      const at = (await take(tickets))?.at;
      if (at === undefined) throw new RowFailure("a claim must get a ticket, but got none");
      if (taken.has(at)) throw new RowFailure(`ticket ${at} must be claimed only once`);
      taken.add(at);
    },
    supply: async (furtherCalls) => {
      const wanted = calls + furtherCalls;
      for (; inserted < wanted; inserted += INSERT_TICKETS) {
        await stock.insertMany(
          Array.from({ length: INSERT_TICKETS }, (_, at) => ({ ...FREE, at: inserted + at })),
        );
      }
    },
    countEffects: async () => inserted - (await stock.countDocuments(FREE)),
  };
}
