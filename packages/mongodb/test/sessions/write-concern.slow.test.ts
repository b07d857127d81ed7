import { type Document } from "bson";
import { expect, test } from "vitest";
import { type Cluster, NODES, withCluster } from "./cluster.ts";

type Ask = (command: Document) => Promise<Document | undefined>;

const TIMED_OUT = { ok: 1, writeConcernError: { code: 64, errInfo: { wtimeout: true } } };

function insert(_id: number, writeConcern?: Document): Document {
  return { insert: "things", documents: [{ _id }], ...(writeConcern && { writeConcern }) };
}

/** Three nodes, of which one secondary is cut off from the others. */
function withTwoOfThree(
  body: (ask: Ask, cluster: Cluster, primary: string) => Promise<void>,
): Promise<void> {
  return withCluster({}, async (cluster) => {
    const primary = await cluster.primary();
    const ask: Ask = (command) => cluster.ask(primary, command);
    expect(await ask(insert(0, { w: 3 }))).not.toHaveProperty("writeConcernError");
    const secondary = NODES.find((name) => name !== primary)!;
    for (const name of NODES)
      if (name !== secondary) cluster.simulation.network.cut(name, secondary);
    await body(ask, cluster, primary);
  });
}

test("concerns that two of three nodes can meet are acknowledged without the third", () =>
  withTwoOfThree(async (ask) => {
    for (const [at, w] of [1, 2, "majority"].entries()) {
      const reply = await ask(insert(at + 1, { w, j: true, wtimeout: 500 }));

      expect(reply).toMatchObject({ ok: 1, n: 1 });
      expect(reply).not.toHaveProperty("writeConcernError");
    }
  }));

test("w: 3 times out without the third node, also when retried, and the write stays", () =>
  withTwoOfThree(async (ask, cluster) => {
    const command = { ...insert(1, { w: 3, wtimeout: 500 }), ...cluster.session().write(1) };

    expect(await ask(command)).toMatchObject({ ...TIMED_OUT, n: 1 });
    expect(await ask(command)).toMatchObject({ ...TIMED_OUT, n: 1 });
    expect(await ask({ count: "things" })).toMatchObject({ n: 2 });
  }));

test("w: 3 without wtimeout waits until the third node has the write", () =>
  withTwoOfThree(async (ask, cluster) => {
    let reply: Document | undefined;
    const writing = ask(insert(1, { w: 3 })).then((each) => (reply = each));
    await cluster.sleep(2000);
    expect(reply).toBeUndefined();

    cluster.simulation.network.heal();

    expect(await writing).toMatchObject({ ok: 1, n: 1 });
    expect(reply).not.toHaveProperty("writeConcernError");
  }));

test("maxTimeMS ends the wait for a write concern", () =>
  withTwoOfThree(async (ask) => {
    const reply = await ask({ ...insert(1, { w: 3 }), maxTimeMS: 500 });

    expect(reply).toMatchObject({ ok: 1, n: 1, writeConcernError: { code: 50 } });
  }));

test("commitTransaction waits for its write concern, also when retried", () =>
  withTwoOfThree(async (ask, cluster) => {
    const session = cluster.session();
    await ask({ ...insert(1), ...session.start(1) });
    const commit = { ...session.commit(1), writeConcern: { w: 3, wtimeout: 500 } };

    expect(await ask(commit)).toMatchObject(TIMED_OUT);
    expect(await ask(commit)).toMatchObject(TIMED_OUT);
  }));

test("a primary that steps down ends the wait with an error that drivers retry", () =>
  withTwoOfThree(async (ask, cluster, primary) => {
    const writing = ask({ ...insert(1, { w: 3 }), ...cluster.session().write(1) });
    await cluster.sleep(500);

    for (const name of NODES) if (name !== primary) cluster.simulation.network.cut(name, primary);

    expect(await writing).toMatchObject({
      n: 1,
      writeConcernError: { code: 189 },
      errorLabels: ["RetryableWriteError"],
    });
  }));

test.for(["east", { dc: 2 }])("the custom write concern %j is reported as unknown", (w) =>
  withTwoOfThree(async (ask) => {
    expect(await ask(insert(1, { w }))).toMatchObject({ n: 1, writeConcernError: { code: 79 } });
  }),
);
