import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { context, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { OTLPTraceExporter } from "@opentelemetry/exporter-trace-otlp-proto";
import { resourceFromAttributes } from "@opentelemetry/resources";
import { BatchSpanProcessor, TracerProvider } from "@opentelemetry/sdk-trace";
import { ServerProcess } from "../../src/testing/server-process.ts";
import { Collector } from "./collector.ts";

/** An export that timed out on a busy machine would lose its spans. */
const PATIENCE_MS = 200_000;

/** A collector, servers that export to it, and this process as an application that is traced. */
export class Fixture implements AsyncDisposable {
  readonly collector: Collector;
  readonly #folder: string;
  readonly #servers: ServerProcess[] = [];
  #folderCount = 0;
  #provider: TracerProvider | undefined;

  private constructor(collector: Collector, folder: string) {
    this.collector = collector;
    this.#folder = folder;
  }

  static async start(): Promise<Fixture> {
    return new Fixture(await Collector.start(), await mkdtemp(join(tmpdir(), "kvs-telemetry-")));
  }

  newFolder(): string {
    return join(this.#folder, `data-${++this.#folderCount}`);
  }

  /** A server that exports its spans at once, unless `variables` say otherwise. */
  startServer(variables: NodeJS.ProcessEnv = {}, flags: string[] = []): Promise<ServerProcess> {
    const usual = {
      OTEL_EXPORTER_OTLP_ENDPOINT: this.collector.url,
      OTEL_BSP_SCHEDULE_DELAY: "10",
      OTEL_EXPORTER_OTLP_TIMEOUT: `${PATIENCE_MS}`,
    };
    return ServerProcess.start({
      dataDir: this.newFolder(),
      flags,
      variables: { ...usual, ...variables },
      spawned: (server) => this.#servers.push(server),
    });
  }

  /** Sets OpenTelemetry up as an application does. */
  register(): void {
    const exporter = new OTLPTraceExporter({
      url: `${this.collector.url}/v1/traces`,
      timeoutMillis: PATIENCE_MS,
    });
    this.#provider = new TracerProvider({
      resource: resourceFromAttributes({ "service.name": "shop" }),
      spanProcessors: [new BatchSpanProcessor({ exporter, scheduledDelayMillis: 10 })],
    });
    trace.setGlobalTracerProvider(this.#provider);
    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  }

  /** Runs the body within the span `work`, and returns the id of its trace. */
  async traced(body: () => Promise<unknown>): Promise<string> {
    return trace.getTracer("test").startActiveSpan("work", async (span) => {
      await body();
      span.end();
      return span.spanContext().traceId;
    });
  }

  /** Test files share a process, so nothing stays registered. */
  async [Symbol.asyncDispose](): Promise<void> {
    trace.disable();
    context.disable();
    await Promise.all(this.#servers.map((server) => server.stop("SIGKILL")));
    await this.#provider?.shutdown();
    await this.collector[Symbol.asyncDispose]();
    await rm(this.#folder, { recursive: true });
  }
}
