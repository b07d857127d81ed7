import { join } from "node:path";
import { connect } from "@kvs/client";
import type { Browser } from "playwright-core";
import { runCallers } from "../load.ts";
import { launchChromium } from "../servers/chromium.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Measure } from "../suite.ts";

const BATCHES = 1000;
const BATCH_DOCUMENTS = 1000;
const ROW = "table[role=grid] tbody tr[aria-busy=false]";
/** Runs in the page, whose clock starts with the navigation. Playwright looks for an element only a few times a second. */
const TIMER = `globalThis.firstRowsMs = new Promise((resolve) => {
  const look = () => (document.querySelector("${ROW}") ? resolve(performance.now()) : requestAnimationFrame(look));
  look();
})`;

/** From the entry of a collection's URL in a browser with an empty cache, to the first frame that has its rows. */
export function consoleFirstRows(): Measure {
  let server: KvsServer;
  let browser: Browser;
  return {
    id: "observe.console-first-rows-ms",
    unit: "ms",
    better: "less",
    samples: 9,
    prepare: async (context) => {
      const launched = await launchChromium(context);
      if (typeof launched === "string") return { type: "unavailable", reason: launched };
      browser = launched;
      server = await KvsServer.start(join(context.folder, "kvs-console"));
      await using database = await connect(server.url("shop"), { timeoutMs: 120_000 });
      await runCallers(4, context.operations(BATCHES), (batch) =>
        database.collection("orders").insertMany(ordersOf(batch)),
      );
      const dispose = async (): Promise<void> => {
        await browser.close();
        await server.stop();
      };
      return { type: "ready", dispose };
    },
    run: async () => {
      await using profile = await browser.newContext({ viewport: { width: 1440, height: 900 } });
      const page = await profile.newPage();
      await page.addInitScript(TIMER);
      await page.goto(`http://127.0.0.1:${server.port}/#/data/shop/orders`);
      await page.locator(ROW).first().waitFor();
      return { value: await page.evaluate<number>("firstRowsMs") };
    },
  };
}

function ordersOf(batch: number): object[] {
  return Array.from({ length: BATCH_DOCUMENTS }, (_, at) => {
    const number = batch * BATCH_DOCUMENTS + at;
    return {
      _id: number,
      customer: `customer ${number % 5000}`,
      total: (number % 9973) / 100,
      isPaid: number % 3 > 0,
      placedAt: new Date(1_700_000_000_000 + 1000 * number),
      address: { city: `city ${number % 200}`, zip: 10_000 + (number % 80_000) },
    };
  });
}
