/** A rolling deployment with real processes, which share one folder. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { migrationStatus, open } from "kvsdb";

const STOCK = 1_000_000;
/** More than one batch of the migration's walk. */
const OLD_ORDERS = 700;

/** Runs the new release's migration, and kills its own process in the middle of the walk. */
const KILLED_MIGRATION = `
  import { migrate, open } from "kvsdb";
  import { definition } from "./definition.ts";
  let count = 0;
  const killing = (change) => (order, tx) =>
    ++count === ${OLD_ORDERS - 100} ? process.kill(process.pid, "SIGKILL") : change(order, tx);
  const migrations = definition.migrations.map(({ name, run }) => ({
    name,
    run: (step) => run({ walk: (collection, change) => step.walk(collection, killing(change)) }),
  }));
  await migrate(await open(process.env.SHOP_DATA, { shared: true }), { ...definition, migrations });
`;

const folder = await mkdtemp(join(tmpdir(), "shop-"));
const children: ChildProcess[] = [];
const buyers: Buyer[] = [];

after(async () => {
  await Promise.all(buyers.map((buyer) => buyer.stop()));
  for (const child of children) if (child.kill("SIGKILL")) await once(child, "exit");
  await rm(folder, { recursive: true });
});

test(
  "no checkout fails while a migration is killed, fails, and then succeeds",
  { timeout: 300_000 },
  async () => {
    const oldUrl = await urlOf(run("--conditions=previous", "main.ts"));
    const db = await open(folder, { shared: true });
    after(() => db.close());
    const orders = db.collection("orders");
    const products = db.collection<{ priceCents: number; stock: number }>("products");
    const lines = [{ sku: "tea", quantity: 2, priceCents: 410 }];
    const oldOrder = { customerId: "ada", lines, state: "paid" };
    await orders.insertMany(Array.from({ length: OLD_ORDERS }, () => ({ ...oldOrder })));
    await products.insert({ _id: "tea", priceCents: 410, stock: STOCK });
    const twins = ["ada", "twin"].map((_id) => ({ _id, email: "ada@example.com" }));
    await db.collection("customers").insertMany(twins);
    buyers.push(new Buyer(oldUrl), new Buyer(oldUrl));
    await moreCheckouts();

    const killed = run("--input-type=module", "--eval", KILLED_MIGRATION);
    assert.equal(await text(killed.stderr), "");
    const withoutTotal = await orders.count({ totalCents: { $exists: false } });
    assert.ok(withoutTotal > 0 && withoutTotal < OLD_ORDERS, "the walk was cut short");
    await moreCheckouts();

    // The unique index cannot be built while two customers have the same address.
    await assert.rejects(urlOf(run("main.ts")), /MIGRATION_FAILED.*DUPLICATE_KEY/s);
    assert.equal((await migrationStatus(db)).state, "failed");
    await moreCheckouts();

    await db.collection("customers").delete("twin");
    buyers.push(new Buyer(await urlOf(run("main.ts"))));
    assert.equal((await migrationStatus(db)).state, "done");
    await moreCheckouts();

    const results = (await Promise.all(buyers.map((buyer) => buyer.stop()))).flat();
    const failures = results.filter((result) => result !== "ok");
    assert.deepEqual(failures, []);
    const expected = OLD_ORDERS + results.length;
    assert.equal(await orders.count(), expected);
    assert.equal(await orders.count({ totalCents: 820, shipping: "standard" }), expected);
    assert.equal((await products.get("tea"))?.stock, STOCK - 2 * results.length);
  },
);

/** Checks out again and again, and never retries. */
class Buyer {
  readonly results: string[] = [];
  readonly #ended: Promise<void>;
  #isStopped = false;

  constructor(url: string) {
    this.#ended = this.#buy(url);
  }

  async stop(): Promise<string[]> {
    this.#isStopped = true;
    await this.#ended;
    return this.results;
  }

  async #buy(url: string): Promise<void> {
    const headers = { "content-type": "application/json" };
    const body = JSON.stringify({ customerId: "ada", items: [{ sku: "tea", quantity: 2 }] });
    while (!this.#isStopped) {
      const result = await fetch(`${url}/checkout`, { method: "POST", headers, body })
        .then(async (response) => `${response.status} ${await response.text()}`)
        .catch(String);
      this.results.push(result.startsWith("201 ") ? "ok" : result);
      await sleep(10);
    }
  }
}

/** Waits until every buyer has tried ten more checkouts. */
async function moreCheckouts(): Promise<void> {
  for (const { results } of buyers) {
    const wanted = results.length + 10;
    while (results.length < wanted) await sleep(10);
  }
}

function run(...words: string[]) {
  const env = { ...process.env, PORT: "0", SHOP_DATA: folder, SHOP_TOKEN: "secret" };
  const child = spawn(process.execPath, ["--no-warnings", ...words], {
    cwd: import.meta.dirname,
    env,
  });
  children.push(child);
  return child;
}

/** Waits until a release listens. If it ends instead, throws what it printed. */
async function urlOf(child: ReturnType<typeof run>): Promise<string> {
  const errors = text(child.stderr);
  await once(child.stdout, "readable");
  const url = /http:\S+/.exec(String(child.stdout.read()))?.[0];
  if (url === undefined) throw new Error(await errors);
  void errors.then((printed) => process.stderr.write(printed));
  return url;
}
