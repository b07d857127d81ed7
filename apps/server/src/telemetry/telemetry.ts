/**
 * Exports a server's traces and metrics by OTLP.
 *
 * 1. No request waits for the collector. Spans wait in a bounded queue, and are dropped when that is full.
 * 2. Problems of the export reach the log at most once a minute.
 * 3. A stop waits for the last export, but only for `flushMs`.
 */
import { type Clock, type Trace, type Tracer } from "@kvs/env";
import { type MetricFamily } from "@kvs/server";
import type { Resource } from "@opentelemetry/resources";
import type { Agent } from "node:https";
import { MetricPoints } from "./metric-points.ts";
import { RequestSampler } from "./request-sampler.ts";
import type * as Sdk from "./sdk.ts";
import {
  type Destination,
  type MetricSettings,
  type TelemetrySettings,
  type TraceSettings,
  readTelemetrySettings,
} from "./variables.ts";

const COMPONENT = "server.telemetry";
const SCOPE = "kvs";
const QUIET_MS = 60_000;

export interface TelemetryHost {
  readonly clock: Clock;
  readonly trace: Trace;
  readonly version: string;
  /** Tells this server from the others that export to the same collector. */
  readonly instanceId: string;
}

/** `undefined` unless the process's variables name a collector. The SDK is not loaded then. */
export async function startTelemetry(host: TelemetryHost): Promise<Telemetry | undefined> {
  const settings = readTelemetrySettings(process.env, (problem) =>
    host.trace.event("warn", COMPONENT, "invalid OpenTelemetry environment variable", { problem }),
  );
  if (settings.traces === undefined && settings.metrics === undefined) return undefined;
  return new Telemetry(host, await import("./sdk.ts"), settings);
}

type CollectMetrics = () => Promise<readonly MetricFamily[]>;

export class Telemetry {
  /** Absent unless traces are exported. */
  readonly tracer: Tracer | undefined;
  readonly #host: TelemetryHost;
  readonly #sdk: typeof Sdk;
  readonly #resource: Resource;
  readonly #providers: { shutdown(): Promise<void> }[] = [];
  readonly #agents: Sdk.CollectorAgent[] = [];
  readonly #hasMetrics: boolean;
  readonly #flushMs: number;
  #collect: CollectMetrics = async () => [];
  #quietUntilMs = -Infinity;
  #unloggedCount = 0;

  constructor(host: TelemetryHost, sdk: typeof Sdk, settings: TelemetrySettings) {
    const { traces, metrics } = settings;
    this.#flushMs = settings.flushMs;
    this.#host = host;
    this.#sdk = sdk;
    const report = (problem: unknown): void => this.#report(problem);
    sdk.setGlobalErrorHandler(report);
    sdk.diag.setLogger(
      { error: report, warn: report, info: report, debug: report, verbose: report },
      { logLevel: sdk.DiagLogLevel.WARN, suppressOverrideMessage: true },
    );
    const own = {
      "service.name": "kvs",
      "service.version": host.version,
      "service.instance.id": host.instanceId,
    };
    this.#resource = sdk
      .defaultResource()
      .merge(sdk.resourceFromAttributes(own))
      .merge(sdk.detectResources({ detectors: [sdk.envDetector] }));
    this.tracer = traces && this.#exportTraces(traces);
    this.#hasMetrics = metrics !== undefined;
    if (metrics !== undefined) this.#exportMetrics(metrics);
    // The rest of a URL may hold a secret.
    const [tracesTo, metricsTo] = [traces, metrics].map((to) => to && new URL(to.url).origin);
    const fields = { traces: tracesTo, metrics: metricsTo };
    host.trace.event("info", COMPONENT, "exporting telemetry", fields);
  }

  /** Says where the metrics come from, once the server runs. */
  observe(collect: CollectMetrics): void {
    this.#collect = collect;
  }

  /** Reads the metrics for the last export. Call it before the server closes, for a closed store has none. */
  async readLastMetrics(): Promise<void> {
    if (!this.#hasMetrics) return;
    const last = this.#collect();
    this.#collect = () => last;
    await last.catch(() => undefined); // the export reports it
  }

  /** Exports what is left. It never fails. */
  async close(): Promise<void> {
    const late = Promise.withResolvers<void>();
    const timer = this.#host.clock.schedule(this.#flushMs, () => {
      this.#report(`the collector did not accept the last export within ${this.#flushMs} ms`);
      late.resolve();
    });
    const flushed = this.#providers.map((provider) =>
      provider.shutdown().catch((error: unknown) => this.#report(error)),
    );
    await Promise.race([Promise.all(flushed), late.promise]);
    timer.cancel();
    for (const agent of this.#agents) agent.close();
  }

  /** The options of an exporter. */
  #connectionTo({ url, tlsFiles }: Destination): { url: string; httpAgentOptions?: () => Agent } {
    if (tlsFiles === undefined || !url.startsWith("https:")) return { url };
    const own = new this.#sdk.CollectorAgent(tlsFiles, (problem) => this.#report(problem));
    this.#agents.push(own);
    return { url, httpAgentOptions: () => own.agent };
  }

  #exportTraces({ sampling, batches, ...to }: TraceSettings): Tracer {
    const sdk = this.#sdk;
    const exporter = new (to.isJson ? sdk.JsonTraceExporter : sdk.ProtobufTraceExporter)(
      this.#connectionTo(to),
    );
    const provider = new sdk.TracerProvider({
      resource: this.#resource,
      sampler: new sdk.AlwaysOnSampler(), // `RequestSampler` has decided
      spanProcessors: [new sdk.BatchSpanProcessor({ exporter, ...batches })],
    });
    this.#providers.push(provider);
    const { clock, version } = this.#host;
    return new RequestSampler(clock, sdk, provider.getTracer(SCOPE, version), sampling);
  }

  #exportMetrics({ intervalMs, timeoutMs, ...to }: MetricSettings): void {
    const [sdk, resource, { clock, version }] = [this.#sdk, this.#resource, this.#host];
    const exporter = new (to.isJson ? sdk.JsonMetricExporter : sdk.ProtobufMetricExporter)(
      this.#connectionTo(to),
    );
    const temporality = exporter.selectAggregationTemporality(sdk.InstrumentType.COUNTER);
    const points = new MetricPoints(sdk, temporality, Math.floor(performance.timeOrigin));
    const collect = async () => {
      const metrics = points.convert(await this.#collect(), clock.wallMs());
      const scope = { name: SCOPE, version };
      const scopeMetrics = metrics.length === 0 ? [] : [{ scope, metrics }];
      return { resourceMetrics: { resource, scopeMetrics }, errors: [] };
    };
    const reader = new sdk.PeriodicExportingMetricReader({
      exporter,
      exportIntervalMillis: intervalMs,
      exportTimeoutMillis: Math.min(timeoutMs, intervalMs),
      metricProducers: [{ collect }],
    });
    this.#providers.push(new sdk.MeterProvider({ resource, readers: [reader] }));
  }

  #report(problem: unknown): void {
    const { clock, trace } = this.#host;
    if (clock.monotonicMs() < this.#quietUntilMs) {
      this.#unloggedCount++;
      return;
    }
    const fields = { error: describe(problem), unlogged: this.#unloggedCount };
    trace.event("warn", COMPONENT, "telemetry is being lost; check the collector", fields);
    this.#quietUntilMs = clock.monotonicMs() + QUIET_MS;
    this.#unloggedCount = 0;
  }
}

/** A host with several addresses fails with an error that has a code and no message. */
function describe(problem: unknown): string {
  if (!(problem instanceof Error)) return String(problem);
  const { message, code = "" } = problem as NodeJS.ErrnoException;
  return message.includes(code) ? message : `${code} ${message}`.trim();
}
