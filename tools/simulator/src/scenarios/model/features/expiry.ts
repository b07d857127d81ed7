/** Documents that an index removes when their date has passed, and old points of a time series. Every other index, feed and live query must notice it. */
import { pick, sleep } from "@kvs/env/internal";
import { scoped } from "../draws.ts";
import { type Feature, isSeries } from "../feature.ts";
import { Draft } from "../state.ts";
import type { Turn } from "../turn.ts";
import { show } from "../values.ts";

/** Beyond what the clocks of a simulation jump. */
const PAST = new Date(0);
const FUTURE = new Date(Date.UTC(2500, 0));
/** The time of a point that is older than `KEPT_SECONDS`. All others lie around 1970, and stay. */
const ANCIENT = new Date(Date.UTC(1800, 0));
const LOOK_MS = 250;

/** Gives one document a date that has passed, and waits until it has gone. */
async function expire(turn: Turn): Promise<void> {
  const { random, setup, subject, client } = turn;
  const { documents, state } = turn.drawFrom();
  if (documents.length === 0) return;
  const before = documents[random.below(documents.length)]!;
  const date = isSeries(setup.kind)
    ? { at: ANCIENT }
    : { due: pick(random, [PAST, [FUTURE, PAST]]) };
  const draft = new Draft(setup, state);
  draft.replace([{ ...before, ...date }], true);
  if (draft.refusals.size + draft.doubts.size > 0) return;
  const dated = draft.state;
  draft.remove([before]);
  const { collection } = turn.placeOf(turn.present);
  const filter = scoped(setup, { _id: before._id });
  subject.note(() => `let ${show(before._id)} expire`);
  const send = async (): Promise<boolean> => {
    await collection.updateOne(filter, { $set: date }, { bypassValidation: true });
    while ((await collection.count(filter)) > 0) await sleep(client.environment.clock, LOOK_MS);
    return true;
  };
  await turn.commit([dated, draft.state], send, { goesOn: true });
  turn.reach(isSeries(setup.kind) ? "expiry of points" : "expiry");
  await turn.readFamily();
}

export const expiry: Feature = {
  name: "expiry",
  fits: (kind) => !isSeries(kind) && kind.options.capped !== true,
  // Neither a date that is ahead nor a number expires.
  fields: { due: ({ random }) => (random.chance(0.8) ? undefined : [FUTURE, 0][random.below(2)]) },
  indexes: () => [
    { name: "expiry", fields: { due: 1 }, options: { expireAfterSeconds: 1 }, isFixed: true },
  ],
  steps: [{ name: "expiry", weight: 0.7, take: expire }],
};

export const expiryOfPoints: Feature = {
  name: "expiry of points",
  fits: ({ options }) => options.expireAfterSeconds !== undefined,
  isImplied: true,
  steps: [{ name: "expiry of points", weight: 1.5, take: expire }],
};
