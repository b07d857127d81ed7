import { type HttpHandler } from "@kvs/env";
import { expect, test } from "vitest";

import { AdminClient, type AdminRequest } from "../../src/service/admin-client.ts";
import { ServiceWorld } from "./service-world.ts";

const REMOVAL = { type: "remove", cluster: 1, node: 2 } as AdminRequest;

/** Sends a request from `n1` to `n2`, which listens only if it has a handler. */
async function callWith(world: ServiceWorld, http?: HttpHandler): Promise<unknown> {
  const client = new AdminClient(await world.environmentOf("n1"), undefined);
  const { network } = await world.environmentOf("n2");
  if (http !== undefined)
    await world.settle(network.listen({ host: "n2", port: 80, connection: () => {}, http }));
  return world.settle(client.call("n2:80", REMOVAL));
}

test("a request to a port without a listener has the outcome none", async () => {
  expect(await callWith(new ServiceWorld())).toMatchObject({
    code: "NET_REFUSED",
    outcome: "none",
  });
});

test("a request whose connection is reset after it arrived has the outcome unknown", async () => {
  const world = new ServiceWorld();

  const response = await callWith(world, () => {
    world.simulation.network.resetConnections("n1", "n2");
    return { status: 200 };
  });

  expect(response).toMatchObject({ code: "NET_REFUSED", outcome: "unknown" });
});

test.each([
  [404, "none"],
  [500, "unknown"],
  [502, "unknown"],
])("a response with status %i has the outcome %s", async (status, outcome) => {
  expect(await callWith(new ServiceWorld(), () => ({ status }))).toMatchObject({ outcome });
});
