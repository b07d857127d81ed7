import { expect, test } from "vitest";
import { type ClientOptions } from "../../src/client-options.ts";
import { type AccessWorld, ROOT, codeOf, withAccess } from "./access-world.ts";

const KVSCTL: ClientOptions = { name: "kvsctl" };

/** Connects until the server refuses, and returns the number of new connections and the error. */
async function fill(world: AccessWorld, options: ClientOptions): Promise<[number, string]> {
  for (let count = 0; count < 100; count++) {
    const code = await codeOf(world.connect(options));
    if (code !== "ok") return [count, code];
  }
  throw new Error("the server accepted 100 connections");
}

test("without accounts, only kvsctl connects at the limit, and it can list and kill", () =>
  withAccess({ isEmpty: true, connectionsMax: 4 }, async (world) => {
    await (await (await world.connect()).begin()).put("a", 1);
    expect((await fill(world, {}))[1]).toBe("CONNECTION_FAILED");

    const operations = (await world.connect(KVSCTL)).operations();

    expect((await operations.connections()).connections).toHaveLength(5);
    const listed = (await operations.list()).operations.find(({ type }) => type === "transaction");
    expect(await operations.kill(listed!.id)).toBe(true);
    expect(await fill(world, KVSCTL)).toEqual([7, "CONNECTION_FAILED"]);
  }));

test("with accounts, only administrators connect at the limit, and kvsctl has slots of its own", () =>
  withAccess({ connectionsMax: 4 }, async (world) => {
    const monitor = { user: "monitor", password: "monitor" };
    await world.user("monitor", "monitor", "readWrite");
    await world.wire();
    await world.wire();

    expect(await fill(world, { ...monitor, ...KVSCTL })).toEqual([0, "CONNECTION_FAILED"]);
    expect(await fill(world, KVSCTL)).toEqual([0, "UNAUTHENTICATED"]);
    expect(await fill(world, ROOT)).toEqual([4, "CONNECTION_FAILED"]);
    expect(await fill(world, { ...ROOT, ...KVSCTL })).toEqual([4, "CONNECTION_FAILED"]);
  }));

test("kvsctl connects although its account has used up its share of the connections", () =>
  withAccess({ connectionsMax: 32 }, async (world) => {
    await world.user("other", "read");
    expect((await fill(world, ROOT))[1]).toBe("RATE_LIMITED");

    expect(await codeOf(world.connect({ ...ROOT, ...KVSCTL }))).toBe("ok");
  }));

test.each(["/v1", "/peer"])(
  "connections to %s that never say hello do not keep an administrator out",
  (path) =>
    withAccess({ connectionsMax: 4 }, async (world) => {
      const wires = [];
      for (let count = 0; count < 600; count++) wires.push(await world.wire("n1", path));

      const admin = await world.connect({ ...ROOT, ...KVSCTL });

      expect((await admin.operations().connections()).connections).toHaveLength(2);
      expect(wires.filter(({ isClosed }) => !isClosed).length).toBeLessThan(4 + 256);
    }),
);

test("the slots of closed connections are free again, whether regular or reserved", () =>
  withAccess({ connectionsMax: 3 }, async (world) => {
    const monitor = { user: "monitor", password: "monitor" };
    const regular = await world.user("monitor", "monitor", "read");
    const ofNode = await world.wire("n1", "/peer");
    for (let count = 0; count < 10; count++) await (await world.connect(ROOT)).close();

    await regular.close();
    ofNode.close();
    await world.sleep(100);

    expect(await codeOf(world.connect(monitor))).toBe("ok");
    expect((await fill(world, { ...ROOT, ...KVSCTL }))[0]).toBeGreaterThanOrEqual(8);
  }));
