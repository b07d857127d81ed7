/** The forms of rules. Each shows the teams `red` and `green`, and hides `blue` and `black`. */
import { ObjectId } from "@kvs/codec";
import { type Random, pick } from "@kvs/env/internal";
import type { DocumentRules } from "@kvs/protocol";

export const FORMS = ["longLookup", "visitor", "operations", "time", "objectId", "plain"] as const;
export type Form = (typeof FORMS)[number];

/** Ada's account and subject, which `$toObjectId` can convert. */
export const ADA: string = "ada".repeat(8);
const BOB = "b0b".repeat(8);
const OWN = ["red", "green"];
const FOREIGN = ["blue", "black"];
const PAST = new Date("2001-01-01");
const FUTURE = new Date("2999-01-01");

/** The fields by which some rules recognize a hidden document. */
export const HIDDEN_FIELDS: Readonly<Record<"expiresAt" | "author" | "readers", unknown>> = {
  expiresAt: PAST,
  author: new ObjectId(BOB),
  readers: [],
};

export const MEMBERS: readonly object[] = [
  { user: ADA, team: OWN, foreign: FOREIGN },
  { user: BOB, team: FOREIGN },
  { user: null, team: FOREIGN },
  { user: new ObjectId(ADA), team: OWN, foreign: FOREIGN },
  { user: new ObjectId(BOB), team: FOREIGN },
  { guest: ADA, until: FUTURE, team: OWN, foreign: FOREIGN },
  { guest: ADA, until: PAST, team: FOREIGN, foreign: OWN },
  { crowded: ADA, team: OWN, foreign: FOREIGN },
  { crowded: ADA, team: manyTeams("own"), foreign: manyTeams("foreign") },
];

const MATCHES: Partial<Record<Form, object>> = {
  longLookup: { crowded: "$$user.sub" },
  time: { guest: "$$user.sub", until: { $gt: "$$NOW" } },
  objectId: { user: { $toObjectId: "$$user.sub" } },
};
const BY_TEAM = { team: { $in: "$$teams" } };
/** These also show the documents without a team, which the drawn writes make. */
const OPEN_FILTERS = [
  { team: { $nin: "$$foreign" } },
  { team: { $in: [null, "$$teams"] } },
  { $or: [BY_TEAM, { team: { $exists: false } }] },
];
const OPEN_FILTERS_OF_FORM: Partial<Record<Form, object>> = {
  time: { expiresAt: { $not: { $lte: "$$NOW" } } },
  objectId: { author: { $in: [null, { $toObjectId: "$$user.sub" }] } },
};
/** Each would show hidden documents to a visitor if a missing claim could match. */
const NEEDING_CLAIMS = [
  BY_TEAM,
  { absent: "$$user.sub" },
  { author: { $ne: "$$user.sub" } },
  { author: { $ne: { $toObjectId: "$$user.sub" } } },
  { team: { $nin: "$$foreign" } },
  { team: { $not: { $gt: "$$user.sub" } } },
  { readers: { $not: { $elemMatch: { $eq: "$$user.sub" } } } },
  { $nor: [{ "$$user.isBanned": true }] },
  { "$$user.sub": { $exists: true } },
];

/** @param isOpen Whether documents without a team must be visible. */
export function drawRules(random: Random, form: Form, isOpen: boolean): DocumentRules {
  const match = MATCHES[form] ?? { user: "$$user.sub" };
  const lookups = {
    teams: { from: "members", match, field: "team" },
    foreign: { from: "members", match, field: "foreign" },
  };
  if (form === "visitor") {
    const isPublic = pick(random, [{ team: { $in: OWN } }, OPEN_FILTERS_OF_FORM.time!]);
    return { let: lookups, read: { $or: [isPublic, ...NEEDING_CLAIMS] } };
  }
  const drawFilter = (): object => {
    if (!isOpen && random.chance(0.5)) return BY_TEAM;
    const own = OPEN_FILTERS_OF_FORM[form];
    return own !== undefined && random.chance(0.5) ? own : pick(random, OPEN_FILTERS);
  };
  const read = drawFilter();
  if (form !== "operations") return { let: lookups, read, write: read };
  // Even a rule that allows every write must not reach a hidden document.
  const drawWrite = (): object => (random.chance(0.5) ? {} : read);
  const writes = { insert: drawWrite(), update: drawWrite(), delete: drawWrite() };
  return { let: lookups, read, write: false, ...writes };
}

function manyTeams(prefix: string): string[] {
  return Array.from({ length: 1000 }, (_, at) => `${prefix} ${at}`);
}
