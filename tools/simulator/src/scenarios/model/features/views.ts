/**
 * Views, and views of views. The database stores their definitions and refuses their documents. MongoDB's port reads one by
 * putting the definitions into a pipeline, and the model calls the same function. It judges that pipeline as one of a
 * collection that holds the documents of the view.
 */
import { isKvsError, pick } from "@kvs/env/internal";
import type { Scope } from "@kvs/mongodb/internal";
import { withoutViews } from "@kvs/mongodb/testing/internal";
import { type Aggregation, encodeCatalogOptions } from "@kvs/protocol/internal";
import { type Documents, collectionOf, drawSome } from "../../documents/workloads/collections.ts";
import { drawSort, endingWithId, scoped } from "../draws.ts";
import { CASELESS, type Draw, type Feature } from "../feature.ts";
import { drawFilter, matches } from "../filters.ts";
import { judgeValue, orderOf } from "../judges.ts";
import { type Turn, drawRequest, executorOf } from "../turn.ts";
import { type Doc, type Fields, exactTextOf, present } from "../values.ts";
import { aggregate } from "./pipelines.ts";

/** The stages of a view, and what they make of the documents below it. */
interface Definition {
  readonly stages: readonly Fields[];
  apply(documents: readonly Doc[], isCaseless: boolean): readonly Doc[];
}

/** A later `$match` or join must neither pass the `$limit` of a view, nor see a field that it removes or changes. */
function drawDefinition(draw: Draw): Definition {
  const { random } = draw;
  const [filter, sort] = [drawFilter(draw), endingWithId(drawSort(draw))];
  const limit = 1 + random.below(draw.documents.length + 1);
  return pick<Definition>(random, [
    { stages: [], apply: (documents) => documents },
    {
      stages: [{ $match: filter }],
      apply: (documents, isCaseless) => documents.filter((it) => matches(filter, it, isCaseless)),
    },
    {
      stages: [{ $sort: sort }, { $limit: limit }],
      apply: (documents, isCaseless) =>
        documents.toSorted(orderOf(sort, isCaseless)).slice(0, limit),
    },
    {
      stages: [{ $unset: "s" }],
      apply: (documents) => documents.map((it) => present({ ...it, s: undefined })),
    },
    {
      stages: [{ $set: { n: { $subtract: [9, { $ifNull: ["$n", 0] }] } } }],
      apply: (documents) =>
        documents.map((it) => ({ ...it, n: 9 - ((it["n"] as number | undefined) ?? 0) })),
    },
  ]);
}

/** A collection of which only `aggregate` works, and takes views wherever it takes collections. */
function throughViews(turn: Turn, view: string): Documents {
  const scope = { executor: executorOf(turn), context: {} } as unknown as Scope;
  const read = async (stages: Aggregation["pipeline"]): Promise<unknown[]> => {
    const [name, { pipeline, collation }] = await withoutViews(scope, view, { pipeline: stages });
    return collectionOf(turn.client.database, name)
      .aggregate(pipeline, { collation } as object)
      .toArray();
  };
  return {
    aggregate: (stages: Aggregation["pipeline"]) => ({ toArray: () => read(stages) }),
  } as unknown as Documents;
}

async function checkRefusal(turn: Turn, name: string): Promise<void> {
  const view = collectionOf(turn.client.database, name);
  const call = pick<() => Promise<unknown>>(turn.random, [
    () => view.insert({ n: 1 }),
    () => view.deleteMany({}),
    () => view.find().toArray(),
  ]);
  const answer = await call().catch((error: unknown) => {
    if (!isKvsError(error, "COLLECTION_IS_VIEW")) throw error;
    return error.code;
  });
  turn.broke("a view is read-only", judgeValue(answer, "COLLECTION_IS_VIEW"));
}

/** Makes up to three views, each on the one before, and reads the last between writes. */
async function readViews(turn: Turn): Promise<void> {
  const { random, setup, subject, client } = turn;
  const definitions = drawSome(random, 3, () => drawDefinition(turn.drawFrom()));
  // A view does not take over the collation of its collection.
  const collation = random.chance(0.3) ? CASELESS : undefined;
  // A request whose answer was lost may still arrive, so no name is used twice.
  const names = definitions.map(() => `${setup.name}-view-${random.nextUint32()}`);
  for (const [at, { stages }] of definitions.entries()) {
    const pipeline = at === 0 ? [{ $match: scoped(setup) }, ...stages] : stages;
    const options = present({ viewOn: names[at - 1] ?? setup.name, pipeline, collation });
    subject.note(() => `create the view ${names[at]}: ${exactTextOf(options)}`);
    await executorOf(turn).execute(
      { type: "createCollection", collection: names[at]!, options: encodeCatalogOptions(options) },
      {},
    );
  }
  const name = names.at(-1)!;
  await checkRefusal(turn, name);
  const place = {
    ...turn.placeOf(turn.present),
    setup: { ...setup, name },
    collection: throughViews(turn, name),
  };
  for (let left = 3; left > 0; left--) {
    if (random.chance(0.3)) await turn.write();
    const view = turn.viewOf(subject.timeline.state);
    const documents = definitions.reduce(
      (below, each) => each.apply(below, collation !== undefined),
      view.documents,
    );
    const drawn = drawRequest(aggregate.respects, { ...view, documents, random });
    const request = { ...drawn, collation: collation ?? { locale: "simple" } };
    subject.note(() => `pipeline of the view: ${exactTextOf(request)}`);
    const answer = await aggregate.ask(place, request);
    turn.broke(
      "a view gives what its stages make",
      aggregate.judge(answer, request, { ...view, documents }),
    );
    if (documents.length > 0) turn.reach("view");
  }
  for (const each of names) await collectionOf(client.database, each).drop();
}

export const views: Feature = {
  name: "views",
  steps: [{ name: "view", weight: 2, take: readViews }],
};
