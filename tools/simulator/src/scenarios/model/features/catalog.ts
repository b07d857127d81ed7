/** Changes of a whole collection: drops, renames, `$out` and `$merge`. Whatever is cached under its name must notice them. */
import { drawFields, drawKnownId } from "../draws.ts";
import { type Feature, isCaseless, isOrdered, isSeries } from "../feature.ts";
import { drawFilter, matches } from "../filters.ts";
import { judgeValue } from "../judges.ts";
import { repair, setUp } from "../settle.ts";
import { Draft, type State, emptyState } from "../state.ts";
import type { Turn } from "../turn.ts";
import { type Doc, exactTextOf, show } from "../values.ts";

/** The state without its collection. The keys stay. */
function dropped({ subject, setup }: Turn): State {
  const { keys, rows, removed } = subject.timeline.state;
  return { ...emptyState(setup), keys, removed: new Map([...removed, ...rows]) };
}

/** Drops the collection, and makes it again. A small one may be emptied in batches. */
async function dropAndCreate(turn: Turn): Promise<void> {
  const { subject } = turn;
  const { collection } = turn.placeOf(turn.present);
  subject.note(() => "drop");
  // Only a drop that is answered is known to have removed the options and indexes too.
  subject.repair = async (next) => {
    subject.isSetUp = false;
    subject.moveCount++;
    await next.commit(
      [dropped(next)],
      async () => (await next.placeOf(next.present).collection.drop(), true),
      { isPartial: true },
    );
  };
  await repair(turn);
  turn.broke("a drop leaves nothing", judgeValue(await collection.count(), 0));
  await setUp(turn);
  turn.reach("drop");
}

/** Renames the collection, and back. Its name is empty in between. */
async function renameTwice(turn: Turn): Promise<void> {
  const { subject, setup, client } = turn;
  const [{ name }, { state }] = [setup, subject.timeline];
  if (state.rows.size === 0) return; // nothing would show whether a lost rename has taken effect
  const away = `${name}-away`;
  subject.note(() => "rename, and back");
  subject.kept.delete("feeds");
  subject.repair = async (next) => {
    if (subject.timeline.state.rows.size > 0) return;
    subject.moveCount++;
    // The documents come back above the versions that the name has had.
    const rows = new Map(
      Array.from(state.rows, ([id, row]) => [
        id,
        { ...row, version: 1, start: { offset: NaN, previous: row } },
      ]),
    );
    await next.commit(
      [{ ...state, rows }],
      async () => (
        await next.client.database.renameCollection(away, name, { dropTarget: true }),
        true
      ),
    );
  };
  subject.moveCount++;
  await turn.commit(
    [dropped(turn)],
    async () => (await client.database.renameCollection(name, away), true),
  );
  turn.broke(
    "a rename leaves nothing",
    judgeValue(await turn.placeOf(turn.present).collection.count(), 0),
  );
  await turn.stamp();
  await repair(turn);
  turn.reach("rename");
  await turn.readFamily();
}

/** Replaces the documents by those that a filter matches. */
async function out(turn: Turn): Promise<void> {
  const { subject, setup } = turn;
  const draw = turn.drawFrom();
  const filter = { $nor: [drawFilter(draw)] };
  const kept = draw.documents.filter((document) => matches(filter, document, isCaseless(setup)));
  const draft = new Draft(setup, { ...dropped(turn), cap: draw.state.cap });
  draft.insert(kept);
  if (draft.refusals.size + draft.doubts.size > 0) return;
  const pipeline = [{ $match: filter }, { $out: setup.name }];
  subject.note(() => show(pipeline));
  subject.moveCount++;
  const hint = isOrdered(setup.kind) ? { hint: { $natural: 1 } as const } : {};
  await turn.commit(
    [draft.state],
    async () => (
      await turn.placeOf(turn.present).collection.aggregate(pipeline, hint).toArray(),
      true
    ),
  );
  turn.reach("$out");
  await turn.readFamily();
}

export const catalog: Feature = {
  name: "catalog",
  fits: ({ isCrowded }) => isCrowded !== true,
  writes: [
    {
      name: "$merge",
      weight: 2,
      draw(draw, isInTransaction) {
        const { setup, random } = draw;
        if (isInTransaction || isSeries(setup.kind)) return undefined;
        const ids = new Set(Array.from({ length: 1 + random.below(5) }, () => drawKnownId(draw)));
        const documents = Array.from(ids, (_id): Doc => ({ _id, ...drawFields(draw) }));
        const pipeline = [
          { $documents: { $literal: documents } },
          { $merge: { into: setup.name, whenMatched: "replace" } },
        ];
        return {
          request: documents,
          apply(draft) {
            for (const document of documents) {
              const before = draft.rowOf(document._id)?.document;
              if (before === undefined) draft.insert([document]);
              else if (exactTextOf(before) !== exactTextOf(document)) draft.replace([document]);
            }
            return [];
          },
          call: ({ collection }) => collection.aggregate(pipeline).toArray(),
        };
      },
    },
  ],
  steps: [
    { name: "drop", weight: 0.5, take: dropAndCreate },
    { name: "rename", weight: 0.7, take: renameTwice },
    { name: "$out", weight: 0.7, take: out },
    {
      name: "checkpoint",
      weight: 0.5,
      isServerWide: true,
      take: async (turn) => (await turn.client.database.checkpoint(), turn.reach("checkpoint")),
    },
  ],
};
