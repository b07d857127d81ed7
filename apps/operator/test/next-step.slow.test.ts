import { createRandom } from "@kvs/env";
import { describe, expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { clusterStatus } from "../src/cluster-status.ts";
import { nextStep } from "../src/next-step.ts";
import type { NodeAnswer, Observed } from "../src/observed.ts";
import { BROKEN_IMAGE, GIB, World, clusterOf } from "./world.ts";

function settled(spec: object = {}, seed = 1): World {
  const world = new World(createRandom(seed), spec);
  expect(world.settle().type).toBe("none");
  world.steps.length = 0;
  return world;
}

const messages = (world: World, type: string): string[] => [
  ...new Set(world.steps.filter((step) => step.type === type).map(({ message }) => message)),
];

/** The observation, with a change in what the nodes answer. */
function answering(
  world: World,
  change: (answer: NodeAnswer, ordinal: number) => Partial<NodeAnswer>,
): Observed {
  const observed = world.observe();
  const pods = [...observed.members.pods].map(
    ([at, pod]) =>
      [at, { ...pod, answer: { ...pod.answer!, ...change(pod.answer!, at) } }] as const,
  );
  return { ...observed, members: { ...observed.members, pods: new Map(pods) } };
}

describe("among failures, and killed at any step", () => {
  test.for(seeds(16))(
    "the operator keeps the majority and every write, and reaches the specification: seed %i",
    (seed) => {
      const random = createRandom(seed);
      const pick = <T>(list: readonly T[]): T => list[random.below(list.length)]!;
      const world = new World(random, { nodes: pick([1, 3, 5]), voters: pick([3, 5]) });

      for (let pass = 0; pass < 400; pass++) {
        for (let moves = random.below(20); moves > 0; moves--) world.move();
        if (random.below(6) === 0) world.fail();
        if (random.below(40) === 0) world.strand(random.below(7));
        if (random.below(15) === 0) world.repair();
        if (random.below(40) === 0) {
          if (random.below(2) === 0) world.strand(world.claims.size - 1);
          world.change({ nodes: pick([1, 3, 4, 5, 7]) });
        }
        if (random.below(60) === 0) world.change({ image: `kvs:${pass}` });
        world.operate(random.below(4) === 0);
      }
      // A cluster of one cannot replace its volume.
      if ([...world.claims.values()].some(({ isTerminating }) => isTerminating))
        world.change({ nodes: 3 });

      expect(world.settle().message).toBe("the cluster matches its spec");
      const { nodes, image } = world.cluster.spec;
      const ordinals = Array.from({ length: nodes }, (_, ordinal) => ordinal);
      expect(world.members.map(({ ordinal }) => ordinal).toSorted((a, b) => a - b)).toEqual(
        ordinals,
      );
      expect([...world.claims.keys()].toSorted((a, b) => a - b)).toEqual(ordinals);
      expect([...world.pods.values()].map((pod) => pod.image)).toEqual(ordinals.map(() => image));
    },
  );
});

describe("an upgrade", () => {
  test.for(seeds(3))("restarts each node once, and the leader last: seed %i", (seed) => {
    const world = settled({ nodes: 5 }, seed);
    const leader = world.leader!.ordinal;

    world.change({ image: "kvs:2" });
    while (nextStep(world.cluster, world.observe()).type === "apply") world.operate(false);
    world.settle();

    expect(messages(world, "delete-pod")).toHaveLength(5);
    expect(messages(world, "delete-pod").at(-1)).toBe(
      `restarting shop-${leader} with the new template`,
    );
  });

  test("to an image that does not start stops at the first node, and can be taken back", () => {
    const world = settled({ nodes: 5 });

    world.change({ image: BROKEN_IMAGE });
    const stuck = world.settle(60);
    world.change({ image: "kvs:1" });

    expect(stuck.message).toMatch(/waiting to restart shop-\d; shop-\d is unreachable/);
    expect(world.settle().type).toBe("none");
    expect(messages(world, "delete-pod")).toHaveLength(1);
  });
});

describe("a volume", () => {
  test("that holds the only copy is kept, although its claim is deleted", () => {
    const world = settled({ nodes: 1 });

    world.claims.get(0)!.isTerminating = true;
    world.change({ image: "kvs:2" });

    expect(world.settle(30).reason).toBe("VolumeLost");
    expect(messages(world, "delete-pod")).toEqual([]);
  });

  test("is replaced after the other when all claims are deleted at once", () => {
    const world = settled();

    for (const claim of world.claims.values()) claim.isTerminating = true;

    expect(world.settle().type).toBe("none");
    expect(messages(world, "delete-pod")).toHaveLength(3);
  });

  test("of a leaving node stays if the claim of the last other one is deleted", () => {
    const world = settled();
    world.change({ nodes: 1 });
    while (!world.claims.get(1)!.isLeaving) world.settle(0);

    world.claims.get(0)!.isTerminating = true;
    world.settle(30);

    expect(world.members.map(({ ordinal }) => ordinal).toSorted((a, b) => a - b)).toEqual([0, 1]);
  });

  test("of an earlier cluster holds a new one up while it is being deleted, or would replace a restore", () => {
    const world = settled();
    function begin(): string {
      const { members, ...rest } = world.observe();
      return nextStep(world.cluster, {
        ...rest,
        record: { promotion: 0 },
        members: { ...members, set: undefined, pods: new Map() },
      }).reason;
    }

    const kept = begin();
    world.change({ restore: { from: "/backups/shop" } });
    const restoring = begin();
    world.cluster = clusterOf();
    world.claims.get(2)!.isTerminating = true;

    expect([kept, restoring, begin()]).toEqual(["Founded", "OldClaims", "OldClaims"]);
  });

  test("is never founded anew, even when the StatefulSet and all claims are gone", () => {
    const world = settled();
    const { members, ...rest } = world.observe();
    const objects = new Map([...rest.objects].filter(([key]) => !key.startsWith("StatefulSet/")));

    const step = nextStep(world.cluster, {
      ...rest,
      objects,
      members: { set: undefined, pods: new Map(), claims: new Map() },
    });

    expect(members.set!.start).toBe("join");
    expect(step.reason).toBe("Creating");
    expect(JSON.stringify(step)).toContain('"KVS_JOIN"');
  });

  test("that is 80 % full makes all claims grow by half, once, and up to the largest size", () => {
    const world = settled({ storage: { size: "1Gi", maxSize: "2Gi" } });
    function fill(sizeBytes: number): number[] {
      const observe = () =>
        answering(world, (_, at) => ({
          volume: { sizeBytes, freeBytes: sizeBytes * (at === 1 ? 0.19 : 0.5) },
        }));
      for (
        let step = nextStep(world.cluster, observe());
        step.type === "enlarge";
        step = nextStep(world.cluster, observe())
      ) {
        world.claims.get(Number(step.claim.name.at(-1)))!.bytes = step.bytes;
      }
      return [...world.claims.values()].map(({ bytes }) => bytes / GIB);
    }

    expect([fill(GIB), fill(1.5 * GIB), fill(2 * GIB)]).toEqual([
      [1.5, 1.5, 1.5],
      [2, 2, 2],
      [2, 2, 2],
    ]);
  });
});

describe("an expansion", () => {
  const STUCK = { requestedBytes: 1.5 * GIB, capacityBytes: GIB };

  test("that fails leaves a full volume reported as full, with the cause", () => {
    const world = settled();
    world.claims.get(1)!.expansion = { ...STUCK, expansionProblem: "quota exceeded" };
    const observed = answering(world, (_, at) => ({
      volume: { sizeBytes: GIB, freeBytes: at === 1 ? 0 : GIB },
    }));

    const step = nextStep(world.cluster, observed);

    const cause = "the expansion of data-shop-1 to 1536Mi has not finished: quota exceeded";
    expect(clusterStatus(world.cluster, observed, step).conditions!.slice(1)).toMatchObject([
      { type: "Settled", status: "False", message: cause },
      { type: "HasSpace", status: "False", message: `data-shop-1 is 80 % full; ${cause}` },
    ]);
  });

  test("that waits five minutes for new pods restarts each once, and the leader last", () => {
    const world = settled();
    const leader = world.leader!.ordinal;
    for (const claim of world.claims.values())
      claim.expansion = { ...STUCK, resizePendingSinceMs: 1000 };

    world.nowMs = 300_000;
    world.settle(20);
    const early = messages(world, "delete-pod");
    world.nowMs = 301_000;
    world.settle(100);
    world.nowMs = 3_000_000;

    expect(world.settle(20)).toMatchObject({ type: "wait", reason: "Enlarging" });
    expect(early).toEqual([]);
    expect(world.steps).toHaveLength(3);
    expect(world.steps.at(-1)!.message).toBe(`restarting shop-${leader} to expand its file system`);
  });
});

test("variables from Secrets restart the pods when they change, and not when they are first seen or missing", () => {
  const world = settled({ pod: { envFromSecrets: ["s3"] } });
  function restartsFor(variables: string | undefined): number {
    [world.variables, world.steps.length] = [variables, 0];
    expect(world.settle().type).toBe("none");
    return messages(world, "delete-pod").length;
  }

  const digests = ["old", undefined, "new", undefined, "new", "newer", "old"];

  expect(digests.map(restartsFor)).toEqual([0, 0, 3, 0, 0, 3, 3]);
});

test("a new cluster gets its login and its other pods only once its first pod cannot found another", () => {
  const world = new World(createRandom(1));

  while (world.pods.get(0)?.start !== "join") {
    expect([world.hasLogin, world.set?.size ?? 1]).toEqual([false, 1]);
    world.move();
    if (world.pods.get(0)?.start !== "join") world.operate(false);
  }

  expect(world.settle().type).toBe("none");
  expect([world.hasLogin, world.members.length]).toEqual([true, 3]);
});

test("a cluster shrinks past nodes that are down", () => {
  const world = settled({ nodes: 5 });

  for (const ordinal of [3, 4])
    Object.assign(world.pods.get(ordinal)!, { image: BROKEN_IMAGE, isRunning: false });
  world.change({ nodes: 3 });

  expect(world.settle().type).toBe("none");
  expect(messages(world, "remove-member")).toEqual([
    "removing the member shop-4",
    "removing the member shop-3",
  ]);
});

test("a leaving pod that could still join and vote stays while another voter is down", () => {
  const world = settled();
  world.change({ nodes: 4 });
  while (!world.claims.has(3)) {
    world.operate(false);
    world.move();
  }
  for (const ordinal of [1, 3])
    Object.assign(world.pods.get(ordinal)!, { image: BROKEN_IMAGE, isRunning: false });

  world.change({ nodes: 3 });
  const waiting = world.settle(30);
  world.pods.delete(1);

  expect(waiting.message).toBe("waiting to delete the pod shop-3; shop-1 is unreachable");
  expect(world.settle().type).toBe("none");
});

test("the value of a setting is escaped, so that Kubernetes leaves it as it is", () => {
  const world = settled();

  world.change({ settings: { OTEL_EXPORTER_OTLP_HEADERS: "key=a$(POD)$$" } });

  expect(JSON.stringify(nextStep(world.cluster, world.observe()))).toContain('"key=a$$(POD)$$$$"');
});

test("a StatefulSet that somebody has scaled to nothing gets its pods back", () => {
  const world = settled();
  const observed = world.observe();

  const members = {
    ...observed.members,
    set: { ...observed.members.set!, size: 0 },
    pods: new Map(),
  };

  expect(nextStep(world.cluster, { ...observed, members }).message).toBe(
    "scaling the member pods from 0 to 3",
  );
});

test("a leader that its voters have left justifies no step", () => {
  const world = settled();
  world.change({ nodes: 1 });

  const observed = answering(world, ({ term }, at) =>
    at === world.leader!.ordinal ? {} : { term: term + 1, leaderName: undefined },
  );
  const step = nextStep(world.cluster, observed);

  expect(step).toMatchObject({
    type: "wait",
    message: expect.stringContaining("there is no leader"),
  });
  const cluster = {
    ...world.cluster,
    status: clusterStatus(world.cluster, world.observe(), step),
  } as typeof world.cluster;
  expect(clusterStatus(cluster, observed, step).conditions![0]).toMatchObject({
    type: "Ready",
    status: "False",
    reason: "NoLeader",
  });
});

test("a step that has failed waits with its cause, and does not hold up the others", () => {
  const world = settled();
  world.change({ nodes: 1, storage: { size: "2Gi" } });
  const failures = new Map(
    [0, 1, 2].map((at) => [`expanding data-shop-${at} to 2048Mi`, "the class cannot expand"]),
  );

  const whileShrinking = nextStep(world.cluster, { ...world.observe(), failures });
  world.change({ nodes: 3 });
  const otherwise = nextStep(world.cluster, { ...world.observe(), failures });

  expect(whileShrinking.type).toBe("mark-leaving");
  expect(otherwise).toMatchObject({
    reason: "StepFailed",
    message: expect.stringContaining("the class cannot expand"),
  });
});

describe("a standby", () => {
  const standby = (promotion: number) => ({ of: "/backups/shop", promotion, force: false });
  /** The first step that is not the change of a template. */
  function stepOf(world: World, record: Observed["record"], site: NodeAnswer["site"]) {
    const observed = answering(world, () =>
      site === "standby" ? { site, leaderName: undefined } : { site },
    );
    const failures = new Map([["updating the pod template of the members", "not now"]]);
    return nextStep(world.cluster, { ...observed, failures, record });
  }

  test("is promoted once for each rise of the number", () => {
    const world = settled();
    world.change({ standby: standby(1) });

    expect(stepOf(world, world.record, "standby")).toMatchObject({
      type: "promote",
      isForced: false,
    });
    expect(stepOf(world, world.record, "primary")).toMatchObject({
      type: "record",
      record: { promotion: 1 },
    });
    expect(stepOf(world, { ...world.record, promotion: 1 }, "standby").type).toBe("wait");
    expect(stepOf(world, world.record, "fenced").type).toBe("wait");
  });

  test("keeps a deleted volume during a promotion, and while it gets no commits", () => {
    const world = settled();
    world.claims.get(1)!.isTerminating = true;
    function isReplaced(promotion: number, siteState: string): boolean {
      world.change({ standby: standby(promotion) });
      const observed = answering(world, () => ({
        site: "standby",
        siteState,
        leaderName: undefined,
      }));
      const failures = new Map(
        ["updating the pod template of the members", "promoting the standby"].map((step) => [
          step,
          "not now",
        ]),
      );
      return nextStep(world.cluster, { ...observed, failures }).type === "delete-pod";
    }

    expect([
      isReplaced(0, "following"),
      isReplaced(1, "following"),
      isReplaced(0, "connecting"),
    ]).toEqual([true, false, false]);
  });

  test("is not promoted by the number that its resource was created with", () => {
    const world = settled();
    world.change({ standby: standby(4) });

    expect(stepOf(world, {}, "standby")).toMatchObject({
      type: "record",
      record: { promotion: 4 },
    });
  });
});
