/**
 * The standard `OTEL_*` variables that the SDK's parts do not read themselves. Its exporters read those of headers,
 * timeouts, compression and temporality.
 *
 * 1. A signal without an endpoint is not exported. The SDK would send it to localhost.
 * 2. A wrong value is a warning, and never keeps the server from starting: platforms set these variables for all programs.
 */
export interface TelemetrySettings {
  readonly traces: TraceSettings | undefined;
  readonly metrics: MetricSettings | undefined;
  /** How long a stop waits for the last export. */
  readonly flushMs: number;
}

export interface Destination {
  readonly url: string;
  readonly isJson: boolean;
  /** The paths of PEM files; absent if the variables name none. */
  readonly tlsFiles?: Readonly<Record<"authority" | "certificate" | "key", string | undefined>>;
}

export interface TraceSettings extends Destination {
  readonly sampling: Sampling;
  readonly batches: {
    readonly scheduledDelayMillis: number;
    readonly exportTimeoutMillis: number;
    readonly maxQueueSize: number;
    readonly maxExportBatchSize: number;
  };
}

export interface Sampling {
  /** The share of requests that are traced, from 0 to 1. */
  readonly ratio: number;
  /** Whether a caller's decision counts in place of the ratio. */
  readonly isParentBased: boolean;
}

export interface MetricSettings extends Destination {
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

/** The usual timeout of an export, 10 seconds, is all the time that Docker gives a container to stop. */
const FLUSH_MS = 2000;
/** The longest delay that a timer of Node.js takes. */
const INTEGER_MAX = 2 ** 31 - 1;

/** @param warn Gets each problem, with what is done about it. It never quotes an endpoint, which may hold a secret. */
export function readTelemetrySettings(
  variables: NodeJS.ProcessEnv,
  warn: (problem: string) => void,
): TelemetrySettings {
  const read = new Variables(variables, warn);
  if (read.word("OTEL_SDK_DISABLED") === "true")
    return { traces: undefined, metrics: undefined, flushMs: 0 };
  const [traces, metrics] = [read.destination("TRACES"), read.destination("METRICS")];
  return {
    flushMs: read.integer("OTEL_EXPORTER_OTLP_TIMEOUT", FLUSH_MS),
    traces: traces && {
      ...traces,
      sampling: read.sampling(),
      batches: {
        scheduledDelayMillis: read.integer("OTEL_BSP_SCHEDULE_DELAY", 5000),
        exportTimeoutMillis: read.integer("OTEL_BSP_EXPORT_TIMEOUT", 30_000),
        maxQueueSize: read.integer("OTEL_BSP_MAX_QUEUE_SIZE", 2048),
        maxExportBatchSize: read.integer("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 512),
      },
    },
    metrics: metrics && {
      ...metrics,
      intervalMs: read.integer("OTEL_METRIC_EXPORT_INTERVAL", 60_000),
      timeoutMs: read.integer("OTEL_METRIC_EXPORT_TIMEOUT", 30_000),
    },
  };
}

type Signal = "TRACES" | "METRICS";

class Variables {
  readonly #variables: NodeJS.ProcessEnv;
  readonly #warn: (problem: string) => void;

  constructor(variables: NodeJS.ProcessEnv, warn: (problem: string) => void) {
    this.#variables = variables;
    this.#warn = warn;
  }

  destination(signal: Signal): Destination | undefined {
    const url = this.#isExported(signal) ? this.#url(signal) : undefined;
    if (url === undefined) return undefined;
    const name = this.#nameOf(signal, "PROTOCOL");
    const protocol = this.word(name) ?? "http/protobuf";
    const isJson = protocol === "http/json";
    if (isJson || protocol === "http/protobuf") return { url, isJson, ...this.#tlsFiles(signal) };
    return this.#refuse(
      signal,
      `${name} must be http/protobuf or http/json; collectors accept both on port 4318`,
    );
  }

  #tlsFiles(signal: Signal): Pick<Destination, "tlsFiles"> {
    const [authority, certificate, key] = ["CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"].map(
      (name) => this.#text(this.#nameOf(signal, name)),
    );
    return (authority ?? certificate ?? key) === undefined
      ? {}
      : { tlsFiles: { authority, certificate, key } };
  }

  #isExported(signal: Signal): boolean {
    const name = `OTEL_${signal}_EXPORTER`;
    const exporters = this.word(name)?.split(/\s*,\s*/);
    if (exporters === undefined) return this.#text(this.#nameOf(signal, "ENDPOINT")) !== undefined;
    if (exporters.includes("otlp")) return true;
    if (!exporters.includes("none")) this.#refuse(signal, `${name} must be otlp or none`);
    return false;
  }

  /** The endpoint for all signals gets the signal's path. */
  #url(signal: Signal): string | undefined {
    const name = this.#nameOf(signal, "ENDPOINT");
    const url = URL.parse(this.#text(name) ?? "");
    if (url?.protocol !== "http:" && url?.protocol !== "https:")
      return this.#refuse(
        signal,
        `set ${name} to the URL of a collector, with http:// or https://`,
      );
    if (!name.includes(signal))
      url.pathname = `${url.pathname.replace(/\/$/, "")}/v1/${signal.toLowerCase()}`;
    return url.href;
  }

  #refuse(signal: Signal, problem: string): undefined {
    this.#warn(`${signal.toLowerCase()} are not exported: ${problem}`);
  }

  sampling(): Sampling {
    const sampler = this.word("OTEL_TRACES_SAMPLER") ?? "parentbased_always_on";
    const root = sampler.replace(/^parentbased_/, "");
    const isParentBased = root !== sampler;
    if (root === "always_on") return { ratio: 1, isParentBased };
    if (root === "always_off") return { ratio: 0, isParentBased };
    if (root === "traceidratio") return { ratio: this.#ratio(), isParentBased };
    this.#warn(
      "OTEL_TRACES_SAMPLER must be always_on, always_off or traceidratio, " +
        "optionally prefixed with parentbased_; using parentbased_always_on",
    );
    return { ratio: 1, isParentBased: true };
  }

  integer(name: string, fallback: number): number {
    const value = Number(this.#text(name) ?? fallback);
    if (Number.isInteger(value) && value > 0 && value <= INTEGER_MAX) return value;
    this.#warn(`${name} must be an integer from 1 to ${INTEGER_MAX}; using ${fallback}`);
    return fallback;
  }

  word(name: string): string | undefined {
    return this.#text(name)?.toLowerCase();
  }

  #ratio(): number {
    const ratio = Number(this.#text("OTEL_TRACES_SAMPLER_ARG") ?? 1);
    if (ratio >= 0 && ratio <= 1) return ratio;
    this.#warn("OTEL_TRACES_SAMPLER_ARG must be a number from 0 to 1, such as 0.01; using 1");
    return 1;
  }

  /** The variable of one signal if it is set, and otherwise the one for all signals. */
  #nameOf(signal: Signal, setting: string): string {
    const own = `OTEL_EXPORTER_OTLP_${signal}_${setting}`;
    return this.#text(own) === undefined ? `OTEL_EXPORTER_OTLP_${setting}` : own;
  }

  /** An empty variable counts as unset. */
  #text(name: string): string | undefined {
    const text = this.#variables[name]?.trim();
    return text === "" ? undefined : text;
  }
}
