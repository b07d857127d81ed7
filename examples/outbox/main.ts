/** `node main.ts URL` accepts events with `POST /`, and forwards each one to the webhook at URL. */
import { createServer } from "node:http";
import { type AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Outbox } from "./outbox.ts";

const RETRY_MS = 1000;
const TIMEOUT_MS = 10_000;

const webhook = process.argv[2];
if (webhook === undefined) throw new Error("name the webhook: node main.ts http://127.0.0.1:9000/");
const webhookUrl = new URL(webhook);
const outbox = await Outbox.open("data");

const server = createServer(async (request, response) => {
  if (request.method !== "POST") {
    response.writeHead(405).end();
    return;
  }
  try {
    const id = await outbox.add(await buffer(request));
    response.writeHead(202).end(`${id}\n`);
  } catch (error) {
    response.writeHead(500).end(`${String(error)}\n`);
  }
});
server.listen(Number(process.env.PORT ?? 8000), "127.0.0.1", () => {
  console.log(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
});

await outbox.relay(async (id, event) => {
  while (!(await post(id, event))) await sleep(RETRY_MS);
});

/** Returns whether the webhook has accepted the event. */
async function post(id: number, event: Uint8Array): Promise<boolean> {
  try {
    const response = await fetch(webhookUrl, {
      method: "POST",
      headers: { "Idempotency-Key": String(id) },
      body: event,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    await response.body?.cancel();
    if (!response.ok) console.error(`event ${id} was refused with status ${response.status}`);
    return response.ok;
  } catch (error) {
    console.error(`event ${id} was not delivered: ${String(error)}`);
    return false;
  }
}
