import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";

/** Below the ports that the system hands out, so that a dead node's port is still free at its restart. */
const BASE_PORT = randomInt(10_000, 20_000);
const folder = await mkdtemp(join(tmpdir(), "replicated-sqlite-"));
const processes = new Map<number, ChildProcess>();

after(async () => {
  await Promise.all([...processes.keys()].map(kill));
  await rm(folder, { recursive: true });
});

test("every sale counts once, through the death of the leader and then of all nodes", async () => {
  await Promise.all([1, 2, 3].map(start));
  assert.deepEqual(await ask(1, "POST", "stock?item=nut&by=1000"), { count: 1000 });
  let leader: number | undefined;
  while (leader === undefined) ({ leader } = await ask(1, "GET", "status"));
  const survivor = (leader % 3) + 1;

  const sellers = Array.from({ length: 10 }, async (_, seller) => {
    for (let sale = 0; sale < 20; sale++) {
      if (seller === 0 && sale === 5) await kill(leader);
      await ask(survivor, "POST", "stock?item=nut&by=-1");
    }
  });
  await Promise.all(sellers);
  await start(leader);
  assert.deepEqual(await ask(leader, "GET", "stock?item=nut"), { count: 800 });

  await Promise.all([1, 2, 3].map(kill));
  await Promise.all([1, 2, 3].map(start));
  for (const id of [1, 2, 3])
    assert.deepEqual(await ask(id, "GET", "stock?item=nut"), { count: 800 });
});

test("a fourth node joins by a snapshot, and refuses what the others would", async () => {
  for (const id of [1, 2, 3]) await ask(id, "POST", "snapshot");

  await start(4);

  assert.deepEqual(await ask(4, "POST", "stock?item=nut&by=-801"), {
    error: "RAFT_REFUSED: only 800 in stock",
    outcome: "none",
  });
});

async function start(id: number): Promise<void> {
  const child = spawn(process.execPath, [join(import.meta.dirname, "main.ts"), String(id)], {
    cwd: folder,
    env: { ...process.env, BASE_PORT: String(BASE_PORT) },
    stdio: ["ignore", "pipe", "inherit"],
  });
  processes.set(id, child);
  await new Promise((resolve, reject) => {
    child.stdout.on("data", (text) => String(text).includes("listens on") && resolve(undefined));
    child.once("exit", () => reject(new Error(`node ${id} ended before it listened`)));
  });
}

async function kill(id: number): Promise<void> {
  const child = processes.get(id);
  if (child?.kill("SIGKILL")) await once(child, "exit");
}

/** Repeats a request only if it is known to have had no effect. */
async function ask(id: number, method: string, path: string): Promise<{ leader?: number }> {
  for (;;) {
    const request = { method, headers: { connection: "close" } };
    const response = await fetch(`http://127.0.0.1:${BASE_PORT + id}/${path}`, request);
    const body = (await response.json()) as { leader?: number; outcome?: string };
    if (response.status === 503 && body.outcome === "none") continue;
    assert.notEqual(response.status, 503, JSON.stringify(body));
    return body;
  }
}
