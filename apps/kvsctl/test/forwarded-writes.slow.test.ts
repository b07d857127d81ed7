import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { encodeDocument } from "@kvs/codec";
import { createNodeEnvironment } from "@kvs/node";
import { freePorts } from "@kvs/server-app/testing";
import { MongoClient } from "mongodb";
import { expect, test, vi } from "vitest";
import { TestAuthority, TestServer } from "./tls-world.ts";

const NAMES = ["n1", "n2"];
const PASSWORD = "a long password";

test("a follower passes $out to the leader under its caller's name, which only a member may give", async () => {
  const made = await TestAuthority.make();
  const authority = made.certificate;
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const clusterNodes = NAMES.map((name, at) => `${name}=${addresses[at]}`).join();
  await using stack = new AsyncDisposableStack();
  const nodes = await Promise.all(
    NAMES.map(async (nodeName) => {
      const texts = { ...(await made.node(nodeName)), authority, revoked: await made.revoke() };
      const node = stack.use(new TestServer(texts));
      const firstAdminPasswordFile = join(node.folder, "password");
      writeFileSync(firstAdminPasswordFile, PASSWORD);
      const login = { firstAdmin: "root", firstAdminPasswordFile };
      return node.start({
        nodeName,
        clusterNodes,
        mongodbPort: 0,
        // The leader must stay: the test sends some requests to it, and others to the follower.
        electionTimeout: "3s",
        ...login,
      });
    }),
  );
  const options = { tls: { authority }, user: "root", password: PASSWORD, timeoutMs: 120_000 };
  await using root = await vi.waitFor(
    () => connect(`kvss://${addresses.join()}/shop`, { ...options, connectTimeoutMs: 120_000 }),
    { timeout: 240_000, interval: 1000 }, // the first leader makes the account
  );
  await root.collection("orders").insert({ _id: "first" });
  await root.users().create("ada", { password: PASSWORD, roles: ["readWrite@shop"] });
  await root.users().create("eve", { password: PASSWORD, roles: ["read@shop"] });
  const leaderAt = NAMES.indexOf((await root.cluster().getLeader())!.name);
  const outAs = async (username: string): Promise<unknown> => {
    const uri = `mongodb://127.0.0.1:${nodes[1 - leaderAt]!.mongodbPort}/?directConnection=true`;
    const auth = { username, password: PASSWORD };
    await using client = new MongoClient(uri, { tls: true, ca: authority, auth });
    const pipeline = [{ $out: username }];
    return await client.db("shop").collection("orders").aggregate(pipeline).toArray();
  };
  /** Asks the leader's port as a follower does, but with another certificate or with none. */
  const claimToBeRoot = (certificate: object) => {
    const order = {
      principal: { type: "jwt", name: "root", roles: ["admin"], method: "jwt", address: "" },
      client: "",
      database: "shop",
      collection: "orders",
      into: "forged",
      reads: [],
      bypassValidation: false,
      pipeline: encodeDocument({ pipeline: [{ $out: "forged" }] }),
    };
    const body = encodeDocument({ id: "a", order });
    const request = {
      method: "POST",
      headers: new Map([["connection", "close, kvs-direct"]]),
      body,
      tls: { authority, ...certificate },
      timeoutMs: 120_000,
    };
    const url = `https://${addresses[leaderAt]}/cluster/write`;
    return createNodeEnvironment().network.request(url, request);
  };

  await outAs("ada");
  await expect(outAs("eve")).rejects.toMatchObject({ codeName: "Unauthorized" });
  const certificates = [{}, await made.user("ada"), await made.node("no-member")];
  const answers = await Promise.all(certificates.map(claimToBeRoot));

  expect(answers.map(({ status }) => status)).toEqual([401, 403, 403]);
  expect((await root.collections()).map(({ name }) => name)).toEqual(["ada", "orders"]);
});
