import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

const MEMBERS = [1, 2, 3];
/** Below the ports that the system hands out, so that a dead node's port is still free at its restart. */
const BASE_PORT = randomInt(10_000, 20_000);
const folder = await mkdtemp(join(tmpdir(), "replicated-counter-"));
const processes = new Map<number, ChildProcess>();

after(async () => {
  await Promise.all(MEMBERS.map(kill));
  await rm(folder, { recursive: true });
});

test("the counter survives the death of its leader, and then of all nodes", async () => {
  await Promise.all(MEMBERS.map(start));
  const first = await ask("POST", 1);
  assert.equal(first.value, 1);

  await kill(first.answeredBy);
  const survivor = (first.answeredBy % 3) + 1;
  assert.equal((await ask("POST", survivor)).value, 2);

  await start(first.answeredBy);
  assert.equal((await ask("GET", first.answeredBy)).value, 2);

  await Promise.all(MEMBERS.map(kill));
  await Promise.all(MEMBERS.map(start));
  for (const id of MEMBERS) assert.equal((await ask("GET", id)).value, 2);
});

async function start(id: number): Promise<void> {
  const child = spawn(process.execPath, [join(import.meta.dirname, "main.ts"), String(id)], {
    cwd: folder,
    env: { ...process.env, BASE_PORT: String(BASE_PORT) },
    stdio: ["ignore", "pipe", "inherit"],
  });
  processes.set(id, child);
  await once(child.stdout, "readable");
  assert.ok(child.stdout.read(), `node ${id} ended before it listened`);
}

async function kill(id: number): Promise<void> {
  const child = processes.get(id);
  if (child?.kill("SIGKILL")) await once(child, "exit");
}

/** Asks a node, follows its redirect to the leader, and asks again while there is none. */
async function ask(method: string, id: number): Promise<{ value: number; answeredBy: number }> {
  const signal = AbortSignal.timeout(120_000);
  for (; ; await sleep(50, undefined, { signal })) {
    const request = { method, headers: { connection: "close" } };
    // A redirect to a dead leader is refused before anything is sent.
    const response = await fetch(`http://127.0.0.1:${BASE_PORT + id}/`, request).catch((error) => {
      if (error.cause?.code !== "ECONNREFUSED") throw error;
    });
    if (response === undefined || response.status === 503) continue;
    const text = await response.text();
    assert.equal(response.status, 200, text);
    return { value: Number(text), answeredBy: Number(new URL(response.url).port) - BASE_PORT };
  }
}
