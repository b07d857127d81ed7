/**
 * Spans time the steps of one request, as OpenTelemetry's do. `Trace` is the log, and has nothing to do with them.
 *
 * 1. A request that is not sampled has no span. Each step asks `span?.child(…)`, which then allocates nothing.
 * 2. Spans only watch. No method throws, waits, or draws from `Environment.random`, so a run is the same with and without them.
 * 3. Names and attributes never hold keys, values or filters. Of an error, a span keeps only the code.
 */

/** Decides which requests are traced. */
export interface Tracer {
  /** False while nothing records spans. An application may set its tracing up after it has opened a database. */
  readonly isOn: boolean;
  /**
   * The place in a trace for the span of a request that begins now; `undefined` if the request is not sampled.
   *
   * @param traceparent What a remote caller has sent, unchecked, or `NOT_SAMPLED`.
   */
  sample(traceparent: string | undefined): SpanParent | undefined;
}

/** In place of a `traceparent`: the caller traces its work, and has left this request out. */
export const NOT_SAMPLED = "";

export interface SpanParent {
  /** Begins a span now. `undefined` if it would not be recorded. The default kind is `internal`. */
  child(name: string, attributes?: SpanAttributes, kind?: SpanKind): Span | undefined;
}

export interface Span extends SpanParent {
  /** 32 hexadecimal digits. */
  readonly traceId: string;
  /** Names this span as the parent of another process's work, as the header of W3C Trace Context does. */
  readonly traceparent: string;
  set(attribute: string, value: string | number): void;
  /** Later calls do nothing. @param error Why the step has failed, if it has: an error, or a status of HTTP. */
  end(error?: unknown): void;
}

export type SpanKind = "internal" | "server" | "client";

/** Members that are `undefined` are left out. */
export type SpanAttributes = Readonly<Record<string, string | number | undefined>>;

/** Ends a span when a promise settles. The caller goes on with the same promise, so nothing changes its order. */
export function endWith(span: Span, promise: Promise<unknown>): void {
  promise.then(
    () => span.end(),
    (error: unknown) => span.end(error),
  );
}
