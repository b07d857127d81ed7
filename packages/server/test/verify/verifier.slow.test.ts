import { hashesOf } from "@kvs/env";
import { scramVerifier } from "@kvs/protocol";
import { expect, test } from "vitest";
import { NodeSource, type SourceLogin } from "../../src/follow/node-source.ts";
import { encodeJson } from "../../src/verify/verify-messages.ts";
import { RIGHT, prepare } from "../repair/repair-world.ts";
import { rotPage } from "../repair/spoil.ts";
import { type ClusterWorld, withNodes } from "../replication/cluster-world.ts";
import { SMALL, summary, verify } from "./verify-world.ts";

const PASSWORD = "correct horse battery";
const REPORT = {
  store: "1-0",
  isQuarantined: false,
  isStalled: true,
  feedsStandby: false,
  advance: 0,
  doneBytes: 0,
};

async function userWith(world: ClusterWorld, role: string): Promise<SourceLogin> {
  const { environment } = world;
  const verifier = await scramVerifier(hashesOf(environment), environment.random, PASSWORD);
  await world
    .node(await world.leader())
    .accounts.change({ action: "createUser", name: role, verifier, grant: [role] }, {});
  return { user: role, password: PASSWORD };
}

test("a stalled node is repaired without an earlier run, and without TLS", async () => {
  await withNodes({}, async (world) => {
    const login = await userWith(world, "admin");
    const { odd, kv } = await prepare(world);
    await rotPage(world.node(odd), world.simulation.host(odd).storage, RIGHT);
    world.kill(odd);
    await world.restart(odd);
    await kv.put("m", "new");
    await world.until(() => world.node(odd).integrity.isStalled);
    expect(world.node(odd).verifier.isDamaged).toBe(true);

    expect(summary(await verify(world, { login, repair: odd }))).toEqual(["ok"]);

    expect(world.node(odd).verifier.isDamaged).toBe(false);
  });
});

test("only a node reports as a member, and only an administrator sees keys", async () => {
  await withNodes(SMALL, async (world) => {
    const login = await userWith(world, "admin");
    const { leader, odd } = await prepare(world, "drop");
    const as = (who: SourceLogin): NodeSource =>
      new NodeSource(world.environment, { address: `${leader}:5000`, login: who });
    const claim = { name: odd, secret: String(world.node(odd).status().clusterId) };
    const [stranger, backup] = [
      as({ node: odd, secret: claim.secret }),
      as(await userWith(world, "backup")),
    ];
    const asMember = {
      type: "verifyReport",
      message: encodeJson({ ...REPORT, name: odd }),
    } as const;
    const asStandby = {
      ...asMember,
      message: encodeJson({ ...REPORT, name: odd, site: { id: 7, names: [odd] } }),
    };

    for (const node of [claim, undefined]) {
      await expect(stranger.ask({ ...asMember, node })).rejects.toThrow("FORBIDDEN");
      await expect(stranger.ask({ ...asStandby, node })).rejects.toThrow("FORBIDDEN");
      await expect(backup.ask({ ...asMember, node })).rejects.toThrow("FORBIDDEN");
    }
    await expect(
      backup.ask({ ...asMember, node: undefined, message: encodeJson({ name: 1 }) }),
    ).rejects.toThrow("malformed");
    await backup.ask({ ...asStandby, node: undefined });

    expect(summary(await verify(world, { login }))).toEqual([
      "failed",
      `${odd} differs quarantined`,
      `standby.${odd} not-compared`,
    ]);
    const shownTo = async (who: SourceLogin): Promise<string> =>
      JSON.stringify(await as(who).ask({ type: "verifyStatus" }));
    expect(await shownTo(login)).toContain(String.raw`\"m\"`);
    expect(await shownTo(await userWith(world, "monitor"))).not.toContain(String.raw`\"m\"`);
    await expect(stranger.ask({ type: "verifyStatus" })).rejects.toThrow("FORBIDDEN");
  });
});

test("the standbys of a primary have at most a hundred nodes together", () =>
  withNodes({}, async (world) => {
    const source = new NodeSource(world.environment, { address: `${await world.leader()}:5000` });
    const introduce = (id: number, length: number): Promise<unknown> => {
      const site = { id, names: Array.from({ length }, (_, at) => `s${at}`) };
      const message = encodeJson({ ...REPORT, name: "s0", site });
      return source.ask({ type: "verifyReport", node: undefined, message });
    };
    await introduce(1, 99);

    await expect(introduce(2, 2)).rejects.toThrow("at most 8 standbys with 100 nodes");
    await introduce(2, 1);
  }));
