import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import { type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";

const KILLS = 3;
const DELIVERIES_PER_KILL = 20;
/** Long enough that the events fill several segments of the log. */
const PADDING = ".".repeat(3000);

const folder = await mkdtemp(join(tmpdir(), "outbox-"));
const deliveries: { id: number; event: string }[] = [];
let child: ChildProcess | undefined;
let killAt = Infinity;

// The webhook kills the outbox after it has received an event, and before it has responded.
const webhook = createServer(async (request, response) => {
  const event = await text(request);
  deliveries.push({ id: Number(request.headers["idempotency-key"]), event });
  if (deliveries.length === killAt) child?.kill("SIGKILL");
  else response.end();
  webhook.emit("delivery");
});
await once(webhook.listen(0, "127.0.0.1"), "listening");

after(async () => {
  if (child?.kill("SIGKILL")) await once(child, "exit");
  webhook.close();
  await rm(folder, { recursive: true });
});

test(
  "every accepted event is delivered in order despite kill -9",
  { timeout: 300_000 },
  async () => {
    const accepted = new Map<number, string>();
    for (let round = 1; round <= KILLS; round++) {
      killAt = round * DELIVERIES_PER_KILL;
      const url = await start();
      const senders = ["a", "b", "c"].map((name) =>
        sendUntilDead(url, `${name}${round}`, accepted),
      );
      await Promise.all([once(child!, "exit"), ...senders]);
    }

    const lastId = await send(await start(), "last");
    while (deliveries.at(-1)?.id !== lastId) await once(webhook, "delivery");

    const ids = deliveries.map(({ id }) => id);
    const received = new Map(deliveries.map(({ id, event }) => [id, event]));
    assert.ok(accepted.size > 0);
    for (const [id, event] of accepted) assert.equal(received.get(id), event);
    assert.deepEqual(
      ids,
      ids.toSorted((a, b) => a - b),
    );
    assert.equal(deliveries.length - received.size, KILLS, "each kill repeats exactly one event");
    assert.ok(!existsSync(join(folder, "data/events/00000000000000000000.wal")), "space is freed");
  },
);

/** Starts the outbox, and returns its URL. */
async function start(): Promise<string> {
  const { port } = webhook.address() as AddressInfo;
  const main = join(import.meta.dirname, "main.ts");
  const started = spawn(process.execPath, [main, `http://127.0.0.1:${port}/`], {
    cwd: folder,
    env: { ...process.env, PORT: "0" },
    stdio: ["ignore", "pipe", "inherit"],
  });
  child = started;
  await once(started.stdout, "readable");
  const url: Buffer | null = started.stdout.read();
  assert.ok(url, "the outbox ended before it listened");
  return String(url).trim();
}

/** Returns the event's id, or undefined if the outbox is dead. */
async function send(url: string, event: string): Promise<number | undefined> {
  const answer = await fetch(url, { method: "POST", body: event })
    .then(async (response) => ({ status: response.status, body: await response.text() }))
    .catch(() => undefined);
  if (answer === undefined) return undefined;
  assert.equal(answer.status, 202, answer.body);
  return Number(answer.body);
}

async function sendUntilDead(url: string, name: string, accepted: Map<number, string>) {
  for (let count = 0; ; count++) {
    const event = `${name}-${count}${PADDING}`;
    const id = await send(url, event);
    if (id === undefined) return;
    accepted.set(id, event);
  }
}
