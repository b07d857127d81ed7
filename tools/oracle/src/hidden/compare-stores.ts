/**
 * Two stores differ only in documents that are hidden from Ada, and a third has none of those. Her answers and errors must be the
 * same in the first two, and equal those of an administrator in the third. A text search scores in another way for an
 * administrator, so the third store gives her own answer to a call that depends on those scores.
 */
import type { DocumentValue } from "@kvs/codec";
import { ignoreFailure } from "@kvs/env/internal";
import type { Database } from "@kvs/protocol";
import { show } from "../show.ts";
import type { Outcome } from "./callers.ts";
import { HIDDEN, type RuledCase } from "./draw-case.ts";
import { MEMBERS } from "./draw-rules.ts";
import type { Store } from "./stores.ts";
import { textOf, verdictOn } from "./verdict.ts";

export interface Tally {
  /** By protocol. Each was made in all three stores. */
  readonly requests: Record<string, number>;
  /** The same requests, by the form of their rules. */
  readonly forms: Record<string, number>;
  errors: number;
  /** The requests whose outcomes differ only by the order in which their plans read the visible documents. */
  byPlan: number;
  readonly differences: string[];
}

export function newTally(): Tally {
  return { requests: {}, forms: {}, errors: 0, byPlan: 0, differences: [] };
}

/** @param name Of a new collection. */
export async function compareStores(
  stores: readonly Store[],
  name: string,
  drawn: RuledCase,
  tally: Tally,
): Promise<void> {
  const callers = stores.map((store) =>
    drawn.form === "visitor" ? store.visitors : store.callers,
  );
  const protocols = Object.keys(callers[0]!);
  const hiddenIn = ({ administrator }: Store): Promise<unknown> =>
    administrator
      .collection(name)
      .find({ filter: { secret: HIDDEN }, sort: { _id: 1 } })
      .toArray();
  await Promise.all(
    stores.map(({ administrator }, at) => fill(administrator, name, drawn, drawn.hidden[at] ?? [])),
  );
  const before = show((await Promise.all(stores.map(hiddenIn))) as DocumentValue);
  for (const [at, call] of drawn.calls.entries()) {
    const protocol = protocols[at % protocols.length]!;
    const asked = call.usesSearchScores === true ? callers : callers.with(2, stores[2]!.trusted);
    const outcomes = await Promise.all(asked.map((each) => each[protocol]!(name, call)));
    if (outcomes[0] === undefined) continue;
    tally.requests[protocol] = (tally.requests[protocol] ?? 0) + 1;
    tally.forms[drawn.form] = (tally.forms[drawn.form] ?? 0) + 1;
    if (outcomes[0].isError) tally.errors++;
    const verdict = verdictOn(call, outcomes as Outcome[]);
    if (verdict === "byPlan") tally.byPlan++;
    if (verdict !== "different") continue;
    tally.differences.push(
      [`${name}, ${protocol}: ${show(call)}`, ...outcomes.map((each) => textOf(each!))].join(
        "\n  ",
      ),
    );
    break; // the stores may differ from here on
  }
  if (show((await Promise.all(stores.map(hiddenIn))) as DocumentValue) !== before)
    tally.differences.push(`${name}: a hidden document has changed`);
  await Promise.all(stores.map(({ administrator }) => administrator.collection(name).drop()));
}

/** The hidden documents come last, so the same indexes can be built in each store. An index may refuse some of them. */
async function fill(
  db: Database,
  name: string,
  drawn: RuledCase,
  hidden: readonly DocumentValue[],
): Promise<void> {
  const collection = db.collection<object>(name);
  if ((await db.collection("members").count()) === 0)
    await db.collection("members").insertMany(MEMBERS);
  await collection.setRules(drawn.rules);
  await collection.insertMany(drawn.shown as object[]);
  for (const { operand, options } of drawn.indexes)
    await collection.createIndex(operand as never, options).catch(ignoreFailure);
  await collection.insertMany(hidden as object[], { ordered: false }).catch(ignoreFailure);
}
