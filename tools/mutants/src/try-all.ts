import { type Change } from "./change.ts";
import { type Trial, type Verdict, tryChanges } from "./trial.ts";

/** A change, and what is to notice it: the first trial that does ends the attempt. */
export interface Attempt {
  readonly change: Change;
  readonly trials: readonly Trial[];
}

/** How an attempt ended. */
export interface Outcome extends Verdict {
  readonly change: Change;
}

/** Makes all attempts, some at a time, and prints a line for each as it ends, and the change if nothing noticed it. */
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
      const { change, type, reason } = outcome;
      print(`${type.padEnd(8)} ${change.id}, ${reason}`);
      if (type !== "noticed") print(`- ${change.find}\n+ ${change.replace}`);
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  return outcomes;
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
