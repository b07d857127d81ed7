/** Every read at an earlier version or date gives what the model had then, or says that the moment is no longer kept. */
import { isKvsError, pick } from "@kvs/env";
import { VERSIONS_PER_MS, versionOfMoment } from "@kvs/protocol";
import type { Feature } from "../feature.ts";
import type { Source, Turn } from "../turn.ts";

/** Any time from which versions count. */
const EPOCH_MS = Date.UTC(2026, 0);

/** Mostly a recent moment, so that both sides of a short window are met; often the version of a commit, or the one before. */
function drawVersion({ random, subject: { timeline } }: Turn): number | undefined {
  const known = timeline.moments.filter(({ after, by }) => after > 0 && by < Infinity);
  if (known.length === 0) return undefined;
  const { after, by } = known.at(-1 - Math.floor(known.length * random.nextFloat() ** 2))!;
  return pick(random, [after, by, by]);
}

/** @returns The oldest version that is kept, if this one was refused. */
async function readAt(turn: Turn, given: number): Promise<number | undefined> {
  const { random, subject, client } = turn;
  // A date has the commits up to the end of its millisecond.
  const date = new Date(
    EPOCH_MS +
      Math.floor((given - versionOfMoment(new Date(EPOCH_MS))) / VERSIONS_PER_MS) +
      random.below(2),
  );
  const endOfDate = versionOfMoment(date);
  const isDate = random.chance(0.25) && endOfDate < subject.timeline.latest;
  const version = isDate ? endOfDate : given;
  const states = subject.timeline.statesAt(version);
  if (states === undefined) return undefined;
  subject.note(() => `go back to ${version}${isDate ? ", as a date" : ""}`);
  const within = client.database.at(isDate ? date : version) as unknown as Source["within"];
  try {
    await turn.readFamily({
      where: "in the past",
      within,
      states,
      options: random.chance(0.5) ? { consistency: "local" } : {},
    });
    turn.reach("past");
    return undefined;
  } catch (error) {
    if (!isKvsError(error, "MOMENT_TOO_OLD", "HISTORY_OFF")) throw error;
    turn.reach(`refusal with ${error.code}`);
    const oldest = error.details["oldestVersion"] as number | undefined;
    if (oldest !== undefined && oldest <= version)
      turn.broke("the past is kept for its window", `${version} is refused: ${error.message}`);
    return oldest;
  }
}

async function readPast(turn: Turn): Promise<void> {
  await turn.write();
  await turn.stamp();
  for (let left = 1 + turn.random.below(3); left > 0; left--) {
    const version = drawVersion(turn);
    const oldest = version === undefined ? undefined : await readAt(turn, version);
    // The very first version of the window is whole too.
    if (oldest !== undefined && oldest <= turn.subject.timeline.latest) await readAt(turn, oldest);
  }
}

export const past: Feature = { name: "past", steps: [{ name: "past", weight: 7, take: readPast }] };
