/** The collections of an application that has run for long: 99 % of their documents are finished, and its reads want the others. */
import { type Random, pick } from "@kvs/env/internal";
import { type Read, type Workload } from "./draw-workload.ts";

const DOCUMENTS = 8000;
const OPEN_SHARE = 0.01;
const USERS = 20;
const QUEUES = ["mail", "report"];
const NOW = new Date(1e12);
/** A worker that has locked a document before this has not come back. */
const DEADLINE = new Date(NOW.getTime() - 600_000);

type Query = Extract<Read["query"], { readonly filter: object }>;
type Indexes = Workload["collections"][number]["indexes"];

/** One kind of collection, and the queries of the programs that keep one. */
interface Pattern {
  readonly name: string;
  readonly indexes: Indexes;
  /** Each workload has some of them. */
  readonly furtherIndexes: Indexes;
  document(random: Random, at: number, isOpen: boolean): object;
  queries(random: Random): readonly Query[];
}

/** As Agenda and Pulse keep it. A finished job has neither of its times. */
const JOBS: Pattern = {
  name: "jobs",
  indexes: [[{ name: 1, nextRunAt: 1, priority: -1, lockedAt: 1, disabled: 1 }]],
  furtherIndexes: [[{ name: 1 }], [{ lockedAt: 1 }]],
  document: (random, _at, isOpen) => ({
    name: pick(random, QUEUES),
    priority: pick(random, [0, 0, 0, 10]),
    nextRunAt: isOpen ? aroundNow(random) : null,
    lockedAt: isOpen && random.chance(0.2) ? aroundNow(random) : null,
    ...(random.chance(0.01) && { disabled: true }),
  }),
  queries(random) {
    const name = pick<unknown>(random, [pick(random, QUEUES), { $in: QUEUES }]);
    const due = { lockedAt: null, nextRunAt: { $lte: pick(random, [NOW, new Date(0)]) } };
    const $or = [due, { lockedAt: { $lte: pick(random, [DEADLINE, new Date(0)]) } }];
    const filter = { name, disabled: { $ne: true }, $or };
    const sort = { nextRunAt: 1, priority: -1 };
    return [
      { filter, sort, limit: 1 },
      { filter, sort, limit: 20 },
      { filter },
      { filter: { name, ...due }, sort: { priority: -1 }, limit: 1 },
      { filter: { name, lockedAt: { $ne: null } } },
    ];
  },
};

/** Messages that wait to be sent, with leases and further attempts. */
const OUTBOX: Pattern = {
  name: "outbox",
  indexes: [[{ state: 1, at: 1 }], [{ sentAt: 1, at: 1 }]],
  furtherIndexes: [
    [{ at: 1 }],
    [{ state: 1, retryAt: 1 }],
    [{ topic: 1, at: 1 }, { partialFilterExpression: { state: "pending" } }],
  ],
  document: (random, at, isOpen) => ({
    at,
    topic: random.below(5),
    state: isOpen ? pick(random, ["pending", "pending", "leased", "failed"]) : "sent",
    sentAt: isOpen ? null : DEADLINE,
    retryAt: isOpen ? aroundNow(random) : DEADLINE,
  }),
  queries(random) {
    const again = { state: { $in: ["leased", "failed"] }, retryAt: { $lte: NOW } };
    const filters = [
      { state: "pending" },
      { state: "pending", topic: random.below(5) },
      { state: { $ne: "sent" } },
      { sentAt: null },
      { $or: [{ state: "pending" }, again] },
      { sentAt: null, $or: [{ state: "pending" }, again] },
    ];
    const sort = pick(random, [{ at: 1 }, { at: 1 }, { _id: 1 }]);
    return filters.map((filter) => ({ filter, sort, limit: pick(random, [1, 20]) }));
  },
};

/** What a user follows, newest first. Nearly all of it has been read. */
const FEED: Pattern = {
  name: "feed",
  indexes: [[{ author: 1, at: -1, _id: -1 }], [{ topics: 1, at: -1, _id: -1 }]],
  furtherIndexes: [[{ at: -1, _id: -1 }], [{ author: 1, isRead: 1, at: -1 }]],
  document: (random, at, isOpen) => ({
    at: at >> 1,
    author: random.below(USERS),
    topics: [random.below(USERS), random.below(USERS)],
    isRead: !isOpen,
  }),
  queries(random) {
    const users = (): object => ({ $in: [random.below(USERS), random.below(USERS)] });
    const followed = { $or: [{ author: users() }, { topics: users() }] };
    const at = random.below(DOCUMENTS >> 1);
    const older = { $or: [{ at: { $lt: at } }, { at, _id: { $lt: 2 * at + 1 } }] };
    const filters = [
      { author: users() },
      { author: users(), isRead: false },
      { author: random.below(USERS), ...older },
      followed,
      { ...followed, at: { $lt: at } },
      { $and: [older, followed] },
    ];
    return filters.map((filter) => ({ filter, sort: { at: -1, _id: -1 }, limit: 10 }));
  },
};

/** "Mine or shared with me", also as a library of permissions writes it. */
const ISSUES: Pattern = {
  name: "issues",
  indexes: [[{ owner: 1, at: -1 }], [{ sharedWith: 1, at: -1 }], [{ team: 1, at: -1 }]],
  furtherIndexes: [[{ at: -1 }], [{ state: 1, at: -1 }], [{ owner: 1, state: 1, at: -1 }]],
  document: (random, at, isOpen) => ({
    at,
    owner: random.below(USERS),
    team: random.below(USERS),
    sharedWith: random.chance(0.3) ? [random.below(USERS), random.below(USERS)] : [],
    state: isOpen ? "open" : "closed",
  }),
  queries(random) {
    const user = random.below(USERS);
    const $or = [{ owner: user }, { sharedWith: user }];
    const never = { $expr: { $eq: [0, 1] } };
    const filters = [
      { $or },
      { $or, state: "open" },
      { $or, state: "closed" },
      { $or: [{ $or }, { team: { $in: [1, 2] } }] },
      { $or: [...$or, never] },
      { $and: [{ state: "closed" }, never] },
    ];
    const sort = { at: pick(random, [-1, -1, 1]) };
    return filters.map((filter) => ({ filter, sort, limit: 10 }));
  },
};

const PATTERNS = [JOBS, OUTBOX, FEED, ISSUES];

export function drawAgedWorkload(random: Random, reads: number): Workload {
  return {
    collections: PATTERNS.map((pattern) => drawCollection(random, pattern)),
    reads: Array.from({ length: reads }, (_, at) =>
      drawRead(random, PATTERNS[at % PATTERNS.length]!),
    ),
    countsKeys: true,
  };
}

function drawCollection(random: Random, pattern: Pattern): Workload["collections"][number] {
  // The open documents are the newest ones, or lie among the others.
  const isLate = random.chance(0.5);
  const isOpen = (at: number): boolean =>
    isLate ? at >= DOCUMENTS * (1 - OPEN_SHARE) : random.chance(OPEN_SHARE);
  return {
    name: pattern.name,
    documents: Array.from({ length: DOCUMENTS }, (_, at) => ({
      _id: at,
      ...pattern.document(random, at, isOpen(at)),
    })),
    indexes: [...pattern.indexes, ...pattern.furtherIndexes.filter(() => random.chance(0.5))],
  };
}

function drawRead(random: Random, pattern: Pattern): Read {
  const query = pick(random, pattern.queries(random));
  const { filter, sort, limit } = query;
  const pipeline = [{ $match: filter }, ...(sort ? [{ $sort: sort }, { $limit: limit }] : [])];
  const { name } = pattern;
  return { kind: name, collection: name, query: random.chance(0.25) ? { pipeline } : query };
}

/** Up to an hour earlier or later. */
function aroundNow(random: Random): Date {
  return new Date(NOW.getTime() + random.below(7_200_000) - 3_600_000);
}
