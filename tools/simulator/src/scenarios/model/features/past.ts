/** Every read at an earlier version or date gives what the model had then, or says that the moment is no longer kept. */
import { isKvsError, pick, shuffle, sleep } from "@kvs/env/internal";
import { FIRST_VERSION_MS, VERSIONS_PER_MS } from "@kvs/protocol/internal";
import { drawSome } from "../../documents/workloads/collections.ts";
import type { Feature } from "../feature.ts";
import { judgeValue } from "../judges.ts";
import type { Read, Source, Turn } from "../turn.ts";

const FOLLOWER_WAIT_MS = 500;
const WHERE = "in the past";

/** The millisecond in which a version lies. */
function dateOf(version: number): Date {
  return new Date(FIRST_VERSION_MS + Math.floor(version / VERSIONS_PER_MS));
}

/** Mostly a recent moment, so that both sides of a short window are met; often the version of a commit, or the one before. */
function drawVersion({ random, subject: { timeline } }: Turn): number {
  const known = timeline.moments.filter(({ after, by }) => after > 0 && by < Infinity);
  if (known.length === 0) return timeline.latest;
  const { after, by } = known.at(-1 - Math.floor(known.length * random.nextFloat() ** 2))!;
  return pick(random, [after, by, by]);
}

/** A version with some that lie one version or a few milliseconds away. */
function drawNeighbours({ random }: Turn, version: number): number[] {
  const steps = shuffle(random, [-VERSIONS_PER_MS, -1, 1, VERSIONS_PER_MS, 3 * VERSIONS_PER_MS]);
  return [0, ...steps.slice(0, random.below(3))].map((step) => version + step);
}

/** @returns The oldest version that is kept, if this one was refused. */
async function readAt(turn: Turn, given: number, read: Read): Promise<number | undefined> {
  const { random, subject, client } = turn;
  // A date has the commits up to the end of its millisecond. After a wrong clock, `TrueDates` judges dates.
  const date = random.chance(0.25) && !turn.shared.mayHaveLead() ? dateOf(given) : undefined;
  const version =
    date === undefined ? given : given - (given % VERSIONS_PER_MS) + VERSIONS_PER_MS - 1;

  const states = subject.timeline.statesAt(version);
  if (states === undefined) return undefined;
  subject.note(() => `go back to ${version}${date === undefined ? "" : ", as a date"}`);
  const source: Source = {
    where: WHERE,
    within: client.database.at(date ?? version) as unknown as Source["within"],
    states,
    options: random.chance(0.5) ? { consistency: "local" } : {},
  };
  const isAhead = version > subject.timeline.latest;
  try {
    await checkTime(turn, source, version);
    await (random.chance(0.75) ? turn.read(source, read) : turn.readFamily(source));
    turn.reach(isAhead ? "moment behind the last commit" : "past");
    return undefined;
  } catch (error) {
    if (isAhead && isTooEarly(turn, error)) return undefined;
    return judgeRefusal(turn, error, version);
  }
}

/**
 * Whether a moment behind the last commit has not passed yet. After a clock has been set back, that commit itself lies ahead
 * of it. A follower waits until the moment is half a second old by its own clock, which may outlast the client's timeout.
 */
function isTooEarly({ setup }: Turn, error: unknown): boolean {
  return isKvsError(error, "MOMENT_IN_FUTURE", ...(setup.isEmbedded ? [] : ["DEADLINE_EXCEEDED"]));
}

/** @returns The oldest version that is kept, if there is history. */
function judgeRefusal(turn: Turn, error: unknown, version: number): number | undefined {
  if (!isKvsError(error, "MOMENT_TOO_OLD", "HISTORY_OFF")) throw error;
  turn.reach(`refusal with ${error.code}`);
  const oldest = error.details["oldestVersion"] as number | undefined;
  if (oldest !== undefined && oldest <= version)
    turn.broke("the past is kept for its window", `${version} is refused: ${error.message}`);
  return oldest;
}

/** Two moments without a commit between them differ only in their time, by which values expire and which `$$NOW` gives. */
async function checkTime(turn: Turn, source: Source, version: number): Promise<void> {
  const { collection, options } = turn.placeOf(source);
  const found = await collection
    .aggregate([{ $documents: [{}] }, { $project: { now: "$$NOW" } }], options)
    .toArray();
  if (turn.shared.mayHaveLead()) return;
  turn.broke("the past has the time of its moment", judgeValue(found, [{ now: dateOf(version) }]));
}

/** Asks one request at some moments, in rising, falling or no order. The engine keeps what it has compiled for the last few. */
async function readAtEach(turn: Turn, versions: readonly number[]): Promise<void> {
  const { random, subject } = turn;
  const read = turn.drawRead(turn.drawFrom(subject.timeline.statesAt(versions[0]!)?.[0]), WHERE);
  const rising = versions.toSorted((one, other) => one - other);
  for (const version of pick(random, [rising, rising.toReversed(), shuffle(random, [...rising])])) {
    const oldest = await readAt(turn, version, read);
    // The very first version of the window is whole too.
    if (oldest !== undefined && oldest <= subject.timeline.latest) await readAt(turn, oldest, read);
  }
}

async function readPast(turn: Turn): Promise<void> {
  await turn.write();
  await turn.stamp();
  const versions = drawSome(turn.random, 3, () => drawVersion(turn));
  await readAtEach(turn, [...drawNeighbours(turn, versions[0]!), ...versions.slice(1)]);
}

/** While clients work, somebody nearly always commits behind a moment. In the audit nobody does. */
async function readBehindLastCommit(turn: Turn): Promise<void> {
  await turn.stamp();
  const { latest } = turn.subject.timeline;
  if (!turn.setup.isEmbedded) await sleep(turn.client.environment.clock, FOLLOWER_WAIT_MS);
  await readAtEach(
    turn,
    [0, 1, 3].map((ms) => latest + ms * VERSIONS_PER_MS),
  );
}

export const past: Feature = {
  name: "past",
  steps: [{ name: "past", weight: 7, take: readPast }],
  audit: readBehindLastCommit,
};
