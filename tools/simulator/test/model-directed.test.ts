import { createRandom } from "@kvs/env";
import { openEngine } from "@kvs/query/engine/internal";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { ClusterClient } from "../src/scenarios/cluster/cluster-client.ts";
import { ClusterHistory } from "../src/scenarios/cluster/cluster-history.ts";
import { ClusterNotes } from "../src/scenarios/cluster/cluster-notes.ts";
import { type Write } from "../src/scenarios/model/feature.ts";
import { documents } from "../src/scenarios/model/features/documents.ts";
import { feeds } from "../src/scenarios/model/features/feeds.ts";
import { commit, inTransaction } from "../src/scenarios/model/features/transactions.ts";
import { setUp } from "../src/scenarios/model/settle.ts";
import { Draft } from "../src/scenarios/model/state.ts";
import { Subject } from "../src/scenarios/model/subject.ts";
import { Turn } from "../src/scenarios/model/turn.ts";
import { insertOf, writeOfDocuments } from "../src/scenarios/model/writes.ts";

const DELETE_OF_MISSING_KEY: Write = {
  request: "missing",
  apply: (draft) => (draft.setKey("missing", undefined), false),
  call: ({ kv }) => kv.delete("missing"),
};

/** Runs a body with the only client of an embedded database, which follows a feed of all documents. @returns The violations. */
async function violationsOf(body: (turn: Turn) => Promise<void>): Promise<string[]> {
  const world = new InstantWorld(new SimStorage({ random: createRandom(1) }));
  return world.run(async (environment) => {
    const opened = await openEngine(environment, { path: "data" });
    const notes = new ClusterNotes({ nowMicros: 0, hooks: environment.hooks });
    const client = new ClusterClient({
      environment,
      database: opened.engine.database("default"),
      history: new ClusterHistory(() => 0),
      notes,
      knobs: { registers: [], readShare: 0, pauseMs: 0, timeoutMs: 2000 },
      random: environment.random,
    });
    const subject = new Subject({
      name: "model-0",
      number: 0,
      isElsewhere: false,
      kind: { name: "ordinary", options: {} },
      features: [documents, feeds],
      indexes: [],
      scope: {},
      missingShare: 0,
      size: 8,
      isEmbedded: true,
    });
    const turn = new Turn(client, subject, {
      reached: new Set(),
      recent: [],
      isCalm: true,
      hasBeenFull: () => false,
      mayHaveLead: () => false,
      keepsFewChanges: false,
    });
    await setUp(turn);
    await using changes = turn.placeOf(turn.present).collection.watch({});
    const feed = {
      filter: {},
      token: await changes.token(),
      told: new Map(),
      place: 0,
      version: 0,
    };
    subject.kept.set("feeds", [feed]);
    await body(turn);
    await feeds.audit!(turn);
    await opened.close();
    return notes.violations;
  });
}

/** Adds an insert to the timeline, which does not learn its version. */
async function insertOutside(turn: Turn, _id: string, { isLost = false } = {}): Promise<void> {
  const [write, draft] = [insertOf([{ _id }]), new Draft(turn.setup, turn.subject.timeline.state)];
  write.apply(draft);
  await turn.commit([draft.state], async () => {
    if (!isLost) await write.call(turn.placeOf(turn.present));
    return true;
  });
}

function commitAll(turn: Turn, writes: readonly Write[], skew = 0): Promise<void> {
  return inTransaction(turn, {}, async (tx) => {
    let { state } = turn.subject.timeline;
    for (const write of writes) state = await turn.writeWithin(tx, state, { name: "write", write });
    await commit(turn, state, async () => ({ version: (await tx.commit()).version + skew }));
  });
}

test("the model does not attribute the version of the previous commit to a transaction that wrote nothing", async () => {
  const violations = await violationsOf(async (turn) => {
    await insertOutside(turn, "a");
    await commitAll(turn, [DELETE_OF_MISSING_KEY]);
  });

  expect(violations).toEqual([]);
});

test("the model names the document of a commit that a feed has skipped", async () => {
  const violations = await violationsOf(async (turn) => {
    await insertOutside(turn, "a", { isLost: true });
    await commitAll(turn, [insertOf([{ _id: "b" }])]);
  });

  expect(violations).toEqual([
    expect.stringMatching(/the commit that is owed .*before it, the feed .*"a"/),
  ]);
});

test("the model reports a transaction whose writes have an old version", async () => {
  const violations = await violationsOf(async (turn) => {
    await turn.stamp();
    await commitAll(turn, [insertOf([{ _id: "a" }])], -1e9);
  });

  expect(violations[0]).toContain("versions rise");
});

test("the model counts a $push that trims an array as a modification, even if the array stays the same", async () => {
  const violations = await violationsOf(async (turn) => {
    const document = { _id: "a", tags: ["p", "p", "p"] };
    const update = { $push: { tags: { $each: ["p"], $slice: -3 } } };
    await turn.write({ name: "insert", write: insertOf([document]) });
    await turn.write({
      name: "push",
      write: writeOfDocuments(turn.drawFrom(), [document], update),
    });

    const stored = await turn.placeOf(turn.present).collection.getDocument("a");
    const [row] = turn.subject.timeline.state.rows.values();
    expect([stored?._version, row?.version]).toEqual([2, 2]);
  });

  expect(violations).toEqual([]);
});
