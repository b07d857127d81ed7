import { encodeDocument } from "@kvs/codec";
import { MemoryBudget } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { RequestCode } from "@kvs/protocol";
import { once } from "node:events";
import { type Socket, connect, createServer } from "node:net";
import { expect, test } from "vitest";
import { Server } from "../src/server/server.ts";
import { EngineDatabases } from "../src/testing/engine-databases.ts";
import { Peer } from "./peer.ts";
import { keyOf } from "./world.ts";

/** A way to a port that stops after so many bytes of the client's, until told to go on. */
async function slowWay(
  port: number,
  bytesMax: number,
): Promise<{ readonly port: number; readonly goOn: () => void; readonly close: () => void }> {
  const sockets: Socket[] = [];
  const goesOn = Promise.withResolvers<void>();
  const relay = createServer(async (near) => {
    const far = connect(port, "127.0.0.1");
    sockets.push(near, far);
    far.pipe(near);
    let passed = 0;
    for await (const chunk of near) {
      if (passed + (chunk as Buffer).length > bytesMax) await goesOn.promise;
      passed += (chunk as Buffer).length;
      far.write(chunk as Buffer);
    }
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return {
    port: (relay.address() as { readonly port: number }).port,
    goOn: goesOn.resolve,
    close: () => {
      for (const socket of sockets) socket.destroy();
      relay.close();
    },
  };
}

test("others' long requests do not wait for one that comes slowly, and it is executed all the same", async () => {
  const memory = new MemoryBudget(15_000_000);
  const environment = createNodeEnvironment({ memory });
  const server = await Server.start(environment, {
    databases: new EngineDatabases(environment),
    port: 0,
    limits: { frameTimeoutMs: 300_000 },
  });
  const way = await slowWay(server.port, 1_000_000);
  const [slow, other] = await Promise.all(
    [way.port, server.port].map((port) => Peer.at(environment, `ws://127.0.0.1:${port}/v1`)),
  );
  const value = encodeDocument("v".repeat(2_000_000)); // takes more than half of the memory

  slow!.send([1, RequestCode.PUT, 60_000, keyOf("slow"), value]);
  while (memory.usedBytes === 0) await new Promise((resolve) => setTimeout(resolve, 5));
  const answer = await other!.ask(RequestCode.PUT, keyOf("other"), value);
  expect(answer[1]).toBe(0);

  way.goOn();
  expect((await slow!.answerTo(1))[1]).toBe(0);
  await server.close();
  way.close();
  expect([memory.usedBytes, memory.waitingCount]).toEqual([0, 0]);
});
