import {
  type Environment,
  NOT_SAMPLED,
  type Span,
  type SpanParent,
  type Tracer,
  isKvsError,
} from "@kvs/env/internal";
import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { type ConnectedDatabase, connectWith } from "../src/connect-with.ts";
import { type NodeName, withReplicas } from "./replicated-world.ts";

/** Keeps the names of its spans, and the headers that it was asked about. */
class ListingTracer implements Tracer, SpanParent {
  readonly isOn = true;
  readonly names = new Set<string>();
  readonly open = new Set<Span>();
  readonly headers: (string | undefined)[] = [];
  isSampling: boolean;
  #count = 0;

  constructor(isSampling: boolean) {
    this.isSampling = isSampling;
  }

  sample(traceparent: string | undefined): SpanParent | undefined {
    this.headers.push(traceparent);
    return this.isSampling ? this : undefined;
  }

  child(name: string): Span {
    const span: Span = {
      traceId: "trace",
      traceparent: `span ${++this.#count}`,
      child: (inner) => this.child(inner),
      set: () => undefined,
      end: () => void this.open.delete(span),
    };
    this.names.add(name);
    this.open.add(span);
    return span;
  }
}

/** Calls that overlap and meet at one key. Returns their results in the order in which they came. */
async function contend(db: ConnectedDatabase): Promise<unknown[]> {
  const answers: unknown[] = [];
  const calls = [1, 2, 3, 4].flatMap((n): Promise<unknown>[] => [
    db.kv.put("hot", n),
    db.kv.get("hot"),
    db.transaction(async (tx) => tx.put("hot", -n), { mode: "pessimistic" }),
    db.collection("items").insertOne({ _id: `${n % 2}` }),
    db.collection("items").find().toArray(),
  ]);
  const settled = calls.map((call) =>
    call.catch((error: unknown) => isKvsError(error) && error.code),
  );
  await Promise.all(settled.map(async (call, at) => answers.push([at, await call])));
  return answers;
}

test.each(seeds(2))(
  "seed %i runs the same whether the nodes sample all or nothing",
  async (seed) => {
    const run = async (tracer: Tracer): Promise<unknown> => {
      let result: unknown;
      await withReplicas(
        { seed, nodeOf: (_name, environment) => ({ environment: { ...environment, tracer } }) },
        async (world) => {
          await world.leader();
          await using db = await world.connect();
          const answers = await contend(db);
          await world.sleep(2000);
          result = { answers, hash: world.simulation.result().hash };
        },
      );
      return result;
    };
    const tracer = new ListingTracer(true);

    const [untraced, traced] = [await run(new ListingTracer(false)), await run(tracer)];

    expect(traced).toEqual(untraced);
    expect([...tracer.names]).toEqual(
      expect.arrayContaining(["kvs.lock_wait", "kvs.replicate", "kvs.sync"]),
    );
    expect(tracer.open.size).toBe(0);
  },
);

test("a traced write is resent to a node that takes no traces, and with its trace to one that does", () => {
  const tracers = { n1: new ListingTracer(false), n2: undefined, n3: new ListingTracer(false) };
  const own = new ListingTracer(true);
  const nodeOf = (name: NodeName, environment: Environment) => ({
    environment: { ...environment, tracer: tracers[name] },
  });
  return withReplicas({ knobs: { buggify: false }, nodeOf }, async (world) => {
    const lead = async (to: NodeName): Promise<void> => {
      if ((await world.leader()) === to) return;
      await using other = await world.connect();
      await other.cluster().transferLeadership(to);
    };
    await lead("n1");
    await using db = await connectWith({ ...world.environment, tracer: own }, "kvs://n1,n2,n3/app");

    await db.kv.put("a", 1);
    await lead("n2");
    await db.kv.put("a", 2);
    await lead("n3");
    await db.kv.put("a", 3);
    own.isSampling = false;

    expect(await db.kv.get("a")).toBe(3);
    expect(tracers.n1.headers).toContain("span 1");
    expect(tracers.n3.headers).toContain("span 3");
    expect(tracers.n3.headers).toContain(NOT_SAMPLED);
    expect(own.open.size).toBe(0);
  });
});
