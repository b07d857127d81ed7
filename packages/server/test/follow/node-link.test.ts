import { type Connection } from "@kvs/env";
import { FrameWriter, type Welcome, welcomeDocument } from "@kvs/protocol/internal";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { NodeLink } from "../../src/follow/node-link.ts";

/** Returns the result or the error of a HELLO to a server that responds with `welcome`. */
async function helloTo(welcome: Welcome): Promise<unknown> {
  const simulation = new Simulation({ seed: 1 });
  const respond = (connection: Connection): void => {
    const writer = new FrameWriter();
    writer.beginResponse(1, 1);
    writer.document(welcomeDocument(welcome));
    writer.end();
    connection.send(writer.take());
  };
  let outcome: unknown;
  simulation.addHost("source").start(async (environment) => {
    await environment.network.listen({
      host: "source",
      port: 5000,
      connection: (connection) =>
        connection.start({ frame: () => respond(connection), closed: () => undefined }),
    });
    const link = await NodeLink.connect(environment, "source:5000", undefined);
    outcome = await link.hello("standby", undefined).catch((error: unknown) => error);
  });
  await simulation.run({ untilMs: 1000 });
  return outcome;
}

test("hello refuses a source whose welcome has no release", async () => {
  expect(await helloTo({ version: 1, nodeId: "n1" })).toMatchObject({
    code: "PROTOCOL_VERSION",
    details: { address: "source:5000" },
  });
  expect(await helloTo({ version: 1, nodeId: "n1", release: "0.3.0" })).toMatchObject({
    nodeId: "n1",
  });
});
