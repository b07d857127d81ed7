import { decodeUtf8 } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { withReplicas } from "../../replicas/replica-world.ts";
import { type ClusterWorld, withNodes } from "../cluster-world.ts";
import { codeOf, idsOf, roleOf } from "../growth.ts";

const token = "5a".repeat(32);
const membership = { sharedToken: token };

async function readiness({ environment }: ClusterWorld, host: string): Promise<string> {
  const { body } = await environment.network.request(`http://${host}:5000/ready`);
  return decodeUtf8(body!).trim();
}

test("the shared token admits members and replicas, and another one nobody", async () => {
  await withReplicas({ names: ["n1"], spares: ["n2", "n3"], membership }, async (world) => {
    const wrong = { token: "5b".repeat(32), seeds: ["n1"] };
    await world.leader();
    expect(await world.join("n2", wrong).catch(codeOf)).toBe("BAD_JOIN_TOKEN");
    expect(await world.start("r0", { token: wrong.token }).catch(codeOf)).toBe("BAD_JOIN_TOKEN");

    for (const host of ["r1", "r2"]) await world.start(host, { token });
    for (const host of ["n2", "n3"]) await world.join(host, { token, seeds: ["n1"] });

    await world.until(() => ["n2", "n3"].every((name) => roleOf(world, "n1", name) === "voter"));
    await world.untilListed({ r1: "n1", r2: "n1" });
  });
});

test("a member that loses its disk again and again comes back under new ids", async () => {
  await withNodes({ names: ["n1", "n2"], spares: ["n3"], membership }, async (world) => {
    await (await world.app(await world.leader())).kv.put("a", 1);
    await world.join("n3", { token, seeds: ["n1", "n2"] });

    for (const id of [4, 5]) {
      await world.until(() => roleOf(world, "n1", "n3") === "voter");
      world.loseDisk("n3");
      await world.sleep(1000); // until the leader misses it
      await world.restart("n3");
      await world.until(() => idsOf(world, "n1").join() === `1,2,${id}`);
    }

    expect(await (await world.app("n3")).kv.get("a")).toBe(1);
  });
});

test("a member that knows the leader is not ready until it has caught up", async () => {
  let isSlow = false;
  const onDiskCall = (host: string) =>
    isSlow && host === "n3" ? ({ type: "delay", micros: 3_000_000 } as const) : undefined;
  await withNodes(
    { names: ["n1", "n2"], spares: ["n3"], membership, onDiskCall },
    async (world) => {
      const app = await world.app(await world.leader());
      expect([await readiness(world, "n1"), await readiness(world, "n2")]).toEqual([
        "ready",
        "ready",
      ]);
      await app.kv.put("a", 1);

      await world.join("n3", { token, seeds: ["n1", "n2"] });
      isSlow = true;
      await world.until(() => world.node("n3").status().leaderName !== undefined);
      expect(await readiness(world, "n3")).toBe("the node has not caught up");

      isSlow = false;
      await world.until(async () => (await readiness(world, "n3")) === "ready");
      expect(await (await world.app("n3")).kv.get("a", { consistency: "local" })).toBe(1);
    },
  );
});
