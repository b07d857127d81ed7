import { connect } from "@kvs/client";
import { expect, test, vi } from "vitest";
import { freePorts } from "@kvs/server-app/testing";
import { TestAuthority, TestServer } from "./tls-world.ts";

const WAIT_MS = 120_000;
const ROOT = { user: "root", password: "correct horse" };

test.each(["none", "required"])(
  "with encryption %s, a node joins a cluster that has accounts by its token, and asks for logins",
  async (networkEncryption) => {
    const authority = await TestAuthority.make();
    const common = { authority: authority.certificate, revoked: await authority.revoke() };
    await using first = new TestServer({ ...(await authority.node("n1")), ...common });
    await using second = new TestServer({ ...(await authority.node("n2")), ...common });
    const [firstPort, port] = await freePorts(2);
    const join = `127.0.0.1:${firstPort}`;
    const isPlain = networkEncryption === "none";
    const open = (at: number | undefined, login: object) =>
      connect(`${isPlain ? "kvs" : "kvss"}://127.0.0.1:${at}`, {
        timeoutMs: WAIT_MS,
        ...(!isPlain && { tls: { authority: authority.certificate } }),
        ...login,
      });
    await first.start({ nodeName: "n1", clusterNodes: `n1=${join}`, networkEncryption });
    await using admin = await open(firstPort, { ...ROOT, setupCode: "" });
    await admin.kv.put("k", 1);
    const { token } = await admin.cluster().addNode();
    const flags = { nodeId: "n2", port, join, networkEncryption };

    await expect(second.start({ ...flags, joinToken: "0".repeat(token.length) })).rejects.toThrow(
      "BAD_JOIN_TOKEN",
    );
    await second.start({ ...flags, joinToken: token });

    await vi.waitUntil(async () => {
      const { members, commitIndex } = await admin.cluster().getClusterStatus();
      return members.filter((each) => each.role === "voter" && each.matchIndex === commitIndex)[1];
    }, WAIT_MS);
    await vi.waitFor(() => admin.cluster().transferLeadership("n2"), WAIT_MS);
    await using there = await open(port, ROOT);
    expect(await there.kv.get("k")).toBe(1);
    await expect(open(port, {})).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
    expect([...first.log, ...second.log].join()).not.toContain(token);
  },
);
