import { type Sample } from "../sample.ts";
import { type Subject } from "../subjects.ts";
import { type Contender, type RunContext } from "../suite.ts";

/** Makes something, or says why it cannot be had on this machine. */
export type Make<T> = (context: RunContext) => Promise<T | string> | T | string;

/** Makes it at most once in a run, and closes it at the run's end: an index takes minutes to build, and several rows need it. */
export function once<T extends object>(make: Make<T>): Make<T> {
  return (context) => context.subjects.keep(Built).get(make, context);
}

/** As `once`, of something that is made from another thing. */
export function onceFrom<Source extends object, T extends object>(
  source: Make<Source>,
  make: (source: Source, context: RunContext) => Promise<T | string>,
): Make<T> {
  return once(async (context) => {
    const made = await source(context);
    return typeof made === "string" ? made : make(made, context);
  });
}

/** A row that takes its samples from what `make` gives. */
export function contenderOn<T extends { readonly note?: string | undefined }>(
  make: Make<T>,
  sample: (subject: T, context: RunContext) => Promise<Sample> | Sample,
): Contender {
  let subject: T;
  return {
    prepare: async (context) => {
      const made = await make(context);
      if (typeof made === "string") return { type: "unavailable", reason: made };
      subject = made;
      return { type: "ready", ...(made.note !== undefined && { note: made.note }) };
    },
    run: async (context) => sample(subject, context),
  };
}

class Built implements Subject {
  readonly #made = new Map<unknown, Partial<Subject> | string>();

  async get<T extends object>(make: Make<T>, context: RunContext): Promise<T | string> {
    if (!this.#made.has(make)) this.#made.set(make, await make(context));
    return this.#made.get(make) as T | string;
  }

  async close(): Promise<void> {
    for (const made of this.#made.values()) if (typeof made !== "string") await made.close?.();
  }
}
