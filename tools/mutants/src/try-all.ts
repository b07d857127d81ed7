import { type Change } from "./change.ts";
import { type Trial, type Verdict, tryChanges } from "./trial.ts";

/** A change, and what is to notice it: the first trial that does ends the attempt. */
export interface Attempt {
  readonly change: Change;
  readonly trials: readonly Trial[];
}

/** How an attempt ended. `deep` means that only the deep tier notices the change. */
export interface Outcome extends Omit<Verdict, "type"> {
  readonly type: Verdict["type"] | "deep";
  readonly change: Change;
}

/** Makes all attempts, some at a time, and prints each outcome as it comes. */
export async function tryAll(
  attempts: readonly (() => Promise<Outcome>)[],
  { jobs, print }: { readonly jobs: number; readonly print: (line: string) => void },
): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  const left = attempts.values();
  const work = async (): Promise<void> => {
    for (const attempt of left) {
      const outcome = await attempt();
      outcomes.push(outcome);
      print(describeOutcome(outcome));
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  return outcomes;
}

/** Returns a line with the result, and the change too unless it was noticed. */
export function describeOutcome({ change, type, reason }: Outcome): string {
  const line = `${type.padEnd(8)} ${change.id}, ${reason}`;
  return type === "noticed" ? line : `${line}\n- ${change.find}\n+ ${change.replace}`;
}

/** Makes an attempt. */
export async function tryOne({ change, trials }: Attempt): Promise<Outcome> {
  const reasons: string[] = [];
  let type: Verdict["type"] = "unseen";
  for (const trial of trials) {
    const verdict = await tryChanges([change], trial);
    ({ type } = verdict);
    reasons.push(`${placeOf(trial)}: ${verdict.reason}`);
    if (type !== "unseen") break;
  }
  return { change, type, reason: reasons.join("; ") };
}

function placeOf(trial: Trial): string {
  if (trial.type === "seeds") return `seeds of ${trial.scenario}`;
  return `${trial.files[0]}${trial.files.length > 1 ? " and others" : ""}`;
}
