import { type Counter, type Histogram, type Metrics } from "../base/metrics.ts";
import { SECONDS_BOUNDS } from "../observe/server-metrics.ts";

/** What a server counts of the gateway for one protocol. */
export class GatewayMetrics {
  readonly connections: Counter;
  readonly failedConnections: Counter;
  openCount = 0;
  readonly #registry: Metrics;
  readonly #prefix: `kvs_${string}`;
  /** A command has series from its first use on: most of them are never used. */
  readonly #commands = new Map<string, { readonly seconds: Histogram; readonly failed: Counter }>();

  constructor(registry: Metrics, name: string) {
    const prefix = `kvs_${name}` as const;
    this.#registry = registry;
    this.#prefix = prefix;
    registry.gauge(`${prefix}_connections`, () => this.openCount);
    this.connections = registry.counter(`${prefix}_connections_total`);
    this.failedConnections = registry.counter(`${prefix}_connections_failed_total`);
  }

  command(command: string, tookMs: number, isFailed: boolean): void {
    let series = this.#commands.get(command);
    if (series === undefined) {
      const labels = { command };
      const seconds = this.#registry.histogram({
        name: `${this.#prefix}_command_duration_seconds`,
        bounds: SECONDS_BOUNDS,
        labels,
      });
      const name = `${this.#prefix}_commands_failed_total` as const;
      series = { seconds, failed: this.#registry.counter(name, labels) };
      this.#commands.set(command, series);
    }
    series.seconds.observe(tookMs / 1000);
    if (isFailed) series.failed.add();
  }
}
