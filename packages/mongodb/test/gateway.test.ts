import { expect, test } from "vitest";
import { startGateway } from "./world.ts";

test("a driver takes a server with the name of a set for its primary", async () => {
  await using world = await startGateway();
  const client = await world.connect({ replicaSet: "kvs" });

  const hello = await client.db("admin").command({ hello: 1 }, { useBigInt64: true });

  const me = `127.0.0.1:${world.gateway.port}`;
  expect(hello).toMatchObject({ isWritablePrimary: true, hosts: [me], me, primary: me });
  expect(typeof hello["topologyVersion"].counter).toBe("bigint");
  expect(await client.db("shop").command({ ping: 1 })).toMatchObject({ ok: 1 });
});
