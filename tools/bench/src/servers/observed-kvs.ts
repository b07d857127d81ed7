import { once } from "node:events";
import { existsSync } from "node:fs";
import { type IncomingMessage, createServer, get } from "node:http";
import { type AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@kvs/client";
import { assert } from "@kvs/env/internal";
import { launchChromium } from "./chromium.ts";
import { type OpenKeyValues, keyCountOf, kvsKeyValues, loadKvs } from "./key-values.ts";
import { KvsServer } from "./kvs-server.ts";

/** Far more often than Prometheus's default of a minute, so that each sample pays for a scrape. */
const SCRAPE_MS = 1000;

/**
 * One server whose metrics are scraped, whose console is open on its page of nodes, and which traces 1 % of its requests. The
 * browser also runs while the plain server is measured, as if it had a machine of its own.
 */
export const openObservedKvs: OpenKeyValues = async (context) => {
  const browser = await launchChromium(context);
  if (typeof browser === "string" && !context.isQuick) return browser;
  const collector = await startCollector();
  const folder = join(context.folder, "kvs-observed");
  const isLoaded = existsSync(folder);
  const server = await KvsServer.startWith(folder, {
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${collector.port}`,
    OTEL_TRACES_SAMPLER: "parentbased_traceidratio",
    OTEL_TRACES_SAMPLER_ARG: "0.01",
  });
  const database = await connect(server.url("app"), { timeoutMs: 120_000 });
  if (!isLoaded) await loadKvs(database, keyCountOf(context));
  const origin = `http://127.0.0.1:${server.port}`;
  if (typeof browser !== "string") {
    const page = await browser.newPage();
    await page.goto(`${origin}/#/nodes`);
    await page.getByRole("main").getByText("node-1").first().waitFor();
  }
  const closing = new AbortController();
  const scraping = scrapeUntil(`${origin}/metrics`, closing.signal);
  const stop = async (): Promise<void> => {
    closing.abort();
    await scraping;
    if (typeof browser !== "string") await browser.close();
    await server.stop();
    collector.close();
    assert(context.isQuick || collector.traceExports() > 0, "the server has exported spans");
  };
  return {
    ...kvsKeyValues(database, server.pid, keyCountOf(context), stop),
    ...(typeof browser === "string" && { note: `without the console: ${browser}` }),
  };
};

/** `fetch` would take more of the thread that also makes the load. */
async function scrapeUntil(url: string, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const [response] = (await once(get(url), "response")) as [IncomingMessage];
    assert(response.statusCode === 200, "the server answers a scrape");
    await once(response.resume(), "end");
    await sleep(SCRAPE_MS, undefined, { signal }).catch(() => undefined);
  }
}

/** Takes OTLP's exports on loopback, and drops them. */
async function startCollector(): Promise<{ port: number; traceExports(): number; close(): void }> {
  let traceExports = 0;
  const collector = createServer((request, response) => {
    if (request.url === "/v1/traces") traceExports++;
    request.resume().on("end", () => response.end());
  });
  await once(collector.listen(0, "127.0.0.1"), "listening");
  const { port } = collector.address() as AddressInfo;
  return { port, traceExports: () => traceExports, close: () => void collector.close() };
}
