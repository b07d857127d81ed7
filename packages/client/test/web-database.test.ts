import {
  type Connection,
  type Environment,
  type Hashes,
  KvsError,
  type Network,
  hashesOf,
  sleep,
} from "@kvs/env/internal";
import { expect, test } from "vitest";
import { connectWeb } from "../src/web-database.ts";
import { ADMIN, withLogins } from "./login-world.ts";
import { NODES, withReplicas } from "./replicated-world.ts";
import { SERVER_URL, withServer } from "./world.ts";

/** Its connections deliver a long frame, and those behind it, three seconds late, and do not count bytes. */
function overSlowLink(environment: Environment): Environment {
  const { clock, network } = environment;
  const connect: Network["connect"] = async (url, options) => {
    const inner = await network.connect(url, options);
    let freeMs = 0;
    const slow: Partial<Connection> = {
      bufferedBytes: 0,
      send: (frame) => inner.send(frame),
      close: (mode) => inner.close(mode),
      start(handlers) {
        const frame = (bytes: Uint8Array): void => {
          const nowMs = clock.monotonicMs();
          freeMs = Math.max(freeMs + 1, nowMs) + (bytes.length > 10_000 ? 3000 : 0);
          clock.schedule(freeMs - nowMs, () => handlers.frame(bytes));
        };
        inner.start({ ...handlers, frame });
      },
    };
    return slow as Connection;
  };
  return { ...environment, network: { connect } as Network };
}

test("a long answer on a slow link is not taken for a dead connection", async () => {
  await withServer({}, async ({ environment }) => {
    const db = await connectWeb(overSlowLink(environment), SERVER_URL, {});
    await db.kv.put("long", "x".repeat(20_000));

    expect(await db.kv.get("long")).toHaveLength(20_000);
    await db.close();
  });
});

test("a dead connection is still replaced before the deadline", async () => {
  await withServer({}, async ({ environment, simulation }) => {
    const db = await connectWeb(environment, SERVER_URL, {});
    await db.kv.put("a", 1);

    simulation.network.forgetConnections("client", "server");

    expect(await db.kv.get("a")).toBe(1);
    await db.close();
  });
});

test("a login succeeds although the hash of the password takes longer than the server waits", async () => {
  await withLogins({}, async ({ environment, url }) => {
    const hashes = hashesOf(environment);
    let hashed = 0;
    const pbkdf2Sha256: Hashes["pbkdf2Sha256"] = async (...input) => {
      hashed++;
      await sleep(environment.clock, 15_000);
      return hashes.pbkdf2Sha256(...input);
    };

    const db = await connectWeb(
      { ...environment, hashes: { ...hashes, pbkdf2Sha256 } },
      url(),
      ADMIN,
    );

    expect([db.whoami().name, hashed]).toEqual([ADMIN.user, 1]);
    await db.close();
  });
});

test("a page finds the new leader with few connections, although its browser holds each one back", async () => {
  await withReplicas({}, async (world) => {
    const { clock, network } = world.environment;
    let [delayMs, held, heldMax] = [0, 0, 0];
    const connect: Network["connect"] = async (url, options) => {
      const timeoutMs = options?.timeoutMs ?? Infinity;
      heldMax = Math.max(heldMax, ++held);
      await sleep(clock, Math.min(delayMs, timeoutMs));
      held--;
      if (timeoutMs < delayMs)
        throw new KvsError("NET_TIMEOUT", "held back", { outcome: "none", retryable: true });
      return network.connect(url, options);
    };
    const leader = await world.leader();
    const browser = { ...world.environment, network: { connect } as Network };
    const db = await connectWeb(browser, "kvs://n1,n2,n3/app", {});
    await db.kv.put("a", 1);

    delayMs = 2000;
    world.kill(leader);

    expect(await db.kv.get("a")).toBe(1);
    expect(heldMax).toBeLessThanOrEqual(2 * NODES.length);
    await db.close();
  });
});
