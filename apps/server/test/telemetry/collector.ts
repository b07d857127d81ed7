/** A collector on loopback. It decodes what it gets with code that is generated from OTLP's own definitions. */
import { once } from "node:events";
import { type IncomingMessage, type ServerResponse, createServer } from "node:http";
import { createRequire } from "node:module";
import { type AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

interface MessageType {
  decode(bytes: Uint8Array): object;
  toObject(message: object, options: object): never;
}

const require = createRequire(import.meta.url);
const { collector: definitions } = require("otlp-definitions/build/src/generated/root.js")
  .opentelemetry.proto;
const TRACES: MessageType = definitions.trace.v1.ExportTraceServiceRequest;
const METRICS: MessageType = definitions.metrics.v1.ExportMetricsServiceRequest;

const KINDS = ["", "internal", "server", "client"];

type KeyValues = readonly { readonly key: string; readonly value: object }[] | undefined;
type Attributes = Readonly<Record<string, unknown>>;

export interface ReceivedSpan {
  readonly name: string;
  readonly kind: string;
  readonly traceId: string;
  readonly spanId: string;
  /** Empty for a root. */
  readonly parentId: string;
  readonly isError: boolean;
  readonly attributes: Attributes;
  readonly resource: Attributes;
}

interface Points {
  readonly aggregationTemporality?: number;
  readonly dataPoints: readonly {
    readonly attributes: KeyValues;
    readonly asDouble?: number;
    readonly count?: number;
    readonly bucketCounts?: readonly number[];
    readonly explicitBounds?: readonly number[];
  }[];
}

export interface ReceivedMetric {
  readonly name: string;
  readonly unit?: string;
  readonly sum?: Points;
  readonly gauge?: Points;
  readonly histogram?: Points;
}

interface WireSpan {
  readonly name: string;
  readonly kind: number;
  readonly traceId: Uint8Array | string;
  readonly spanId: Uint8Array | string;
  readonly parentSpanId?: Uint8Array | string;
  readonly status?: { readonly code?: number };
  readonly attributes: KeyValues;
}

interface WireExport {
  readonly resourceSpans?: readonly {
    readonly resource: { readonly attributes: KeyValues };
    readonly scopeSpans: readonly { readonly spans: readonly WireSpan[] }[];
  }[];
  readonly resourceMetrics?: readonly {
    readonly scopeMetrics: readonly { readonly metrics: readonly ReceivedMetric[] }[];
  }[];
}

export class Collector implements AsyncDisposable {
  readonly spans: ReceivedSpan[] = [];
  /** Of all exports, in their order. */
  readonly metrics: ReceivedMetric[] = [];
  readonly requests: (Pick<IncomingMessage, "url" | "headers"> & { readonly body: Buffer })[] = [];
  /** How it treats the requests that come from now on. */
  behavior: "accepts" | "refuses" | "hangs" = "accepts";
  readonly #server = createServer((request, response) => void this.#receive(request, response));

  static async start(): Promise<Collector> {
    const collector = new Collector();
    await once(collector.#server.listen(0, "127.0.0.1"), "listening");
    return collector;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** The spans of a trace as `service kind: name`, each below its parent. Siblings are sorted. */
  treeOf(traceId: string): string[] {
    const spans = this.spans.filter((span) => span.traceId === traceId);
    const linesOf = (level: readonly ReceivedSpan[], indent: string): string[] =>
      level
        .map(({ resource, kind, name, spanId }) => {
          const children = spans.filter(({ parentId }) => parentId === spanId);
          const who = String(resource["service.instance.id"] ?? resource["service.name"]);
          return [`${indent}${who} ${kind}: ${name}`, ...linesOf(children, `${indent}  `)];
        })
        .toSorted((a, b) => (a.join() < b.join() ? -1 : 1))
        .flat();
    const ids = new Set(spans.map(({ spanId }) => spanId));
    return linesOf(
      spans.filter(({ parentId }) => !ids.has(parentId)),
      "",
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = once(this.#server.close(), "close");
    this.#server.closeAllConnections();
    await closed;
  }

  async #receive(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url, headers } = request;
    const body = await buffer(request).catch(() => undefined); // its sender was killed
    if (body === undefined) return;
    this.requests.push({ url, headers, body });
    if (this.behavior === "hangs") return;
    if (this.behavior === "refuses") return void response.writeHead(400).end();
    const type = url!.endsWith("metrics") ? METRICS : TRACES;
    const isJson = headers["content-type"] === "application/json";
    this.#keep(
      isJson ? JSON.parse(body.toString()) : type.toObject(type.decode(body), { longs: Number }),
    );
    response.writeHead(200).end(isJson ? "{}" : "");
  }

  #keep({ resourceSpans = [], resourceMetrics = [] }: WireExport): void {
    for (const { scopeMetrics } of resourceMetrics)
      this.metrics.push(...scopeMetrics.flatMap(({ metrics }) => metrics));
    for (const { resource, scopeSpans } of resourceSpans) {
      for (const span of scopeSpans.flatMap(({ spans }) => spans)) {
        this.spans.push({
          name: span.name,
          kind: KINDS[span.kind]!,
          traceId: hexOf(span.traceId),
          spanId: hexOf(span.spanId),
          parentId: hexOf(span.parentSpanId ?? ""),
          isError: span.status?.code === 2,
          attributes: attributesOf(span.attributes),
          resource: attributesOf(resource.attributes),
        });
      }
    }
  }
}

export function attributesOf(pairs: KeyValues = []): Attributes {
  return Object.fromEntries(pairs.map(({ key, value }) => [key, Object.values(value)[0]]));
}

function hexOf(id: Uint8Array | string): string {
  return typeof id === "string" ? id : Buffer.from(id).toString("hex");
}
