import { KvsError, MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { expect, test } from "vitest";
import { loadConfig } from "../src/settings/load-config.ts";
import { type RunningServer, explainStart, runServer } from "../src/run-server.ts";
import { type ServerConfig } from "../src/settings/settings.ts";

test("a server runs with a configuration that has only the settings of the first release", async () => {
  const flags = {
    host: "127.0.0.1",
    port: 0,
    dataDir: "data",
    memory: "16MB",
    walSegmentSize: "1MB",
  };
  const config = { ...loadConfig({ variables: {}, flags }) };
  for (const later of ["allowedOrigins", "requestMemory", "logDir"])
    Reflect.deleteProperty(config, later);

  const server = await runServer({ ...createNodeEnvironment(), disk: new MemoryDisk() }, config);
  await server.close();

  expect(server.port).toBeGreaterThan(0);
});

test("the gateway is off unless it is given a port, and a port in use is named", async () => {
  const start = (more: object): Promise<RunningServer> =>
    runServer({ ...createNodeEnvironment(), disk: new MemoryDisk() }, configOf(more));
  const plain = await start({});
  const taken = { mongodbPort: plain.port };

  const error = await start(taken).catch((thrown: unknown) => thrown);
  await plain.close();

  expect(plain.mongodbPort).toBeUndefined();
  expect(explainStart(error, configOf(taken))).toContain("choose another --mongodb-port");
});

test("AirPlay is named for the port 5000 on macOS, and for no other port or system", () => {
  const error = new KvsError("NET_ADDRESS_IN_USE", "in use", { outcome: "none" });
  const namesAirPlay = (port: number, platform: string): boolean =>
    explainStart(error, configOf({ port }), platform).includes("AirPlay Receiver");

  expect(namesAirPlay(5000, "darwin")).toBe(true);
  expect([namesAirPlay(5001, "darwin"), namesAirPlay(5000, "linux")]).toEqual([false, false]);
});

test.each([
  [{ mongodbPort: "on" }, "or off"],
  [{ mongodbAddress: "db:27017" }, "cannot be used without mongodb.port"],
  [{ port: 7000, mongodbPort: 7000 }, "must be different ports"],
  [{ mongodbPort: 0, mongodbAddress: "db" }, "must be host:port"],
  [{ mongodbPort: 0, mongodbReplicaSet: "rs0", host: "0.0.0.0" }, "drivers cannot reach"],
])("the settings %j of the gateway are refused", (flags, why) => {
  expect(() => configOf(flags)).toThrow(why);
});

function configOf(more: object): ServerConfig {
  const flags = { port: 0, memory: "4MB", walSegmentSize: "1MB", ...more };
  return loadConfig({ variables: {}, flags });
}
