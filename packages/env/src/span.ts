/**
 * Spans time the steps of one request, as OpenTelemetry's do. `Trace` is the log, and has nothing to do with them.
 *
 * 1. A request that is not sampled has no span. Each step asks `span?.child(…)`, which then allocates nothing.
 * 2. Spans only watch. No method throws, waits, or draws from `Environment.random`, so a run is the same with and without them.
 * 3. Names and attributes never hold keys, values or filters. Of an error, a span keeps only the code.
 */

/** Decides which requests are traced. */
export interface Tracer {
  /**
   * Whether anything is recording spans. It can change, because an application may set up tracing
   * after it has opened a database.
   */
  readonly isOn: boolean;
  /**
   * Returns the parent for the span of a request that starts now, or `undefined` if the request is
   * not sampled.
   *
   * @param traceparent The unvalidated value that a remote caller sent, or `NOT_SAMPLED`.
   */
  sample(traceparent: string | undefined): SpanParent | undefined;
}

/**
 * A value for `traceparent` which means that the caller uses tracing, but did not sample this
 * request.
 */
export const NOT_SAMPLED = "";

export interface SpanParent {
  /**
   * Starts a child span, or returns `undefined` if it would not be recorded. The default kind is
   * `internal`.
   */
  child(name: string, attributes?: SpanAttributes, kind?: SpanKind): Span | undefined;
}

export interface Span extends SpanParent {
  /** The id of the trace, as 32 hexadecimal digits. */
  readonly traceId: string;
  /**
   * The W3C Trace Context header value that makes this span the parent of another process's work.
   */
  readonly traceparent: string;
  set(attribute: string, value: string | number): void;
  /**
   * Ends the span. Later calls do nothing.
   *
   * @param error The error or HTTP status with which the step failed, if it failed.
   */
  end(error?: unknown): void;
}

export type SpanKind = "internal" | "server" | "client";

/** The attributes of a span. Properties that are `undefined` are omitted. */
export type SpanAttributes = Readonly<Record<string, string | number | undefined>>;

/**
 * Ends a span when a promise settles. The caller continues to use the same promise, so the order of
 * execution does not change.
 */
export function endWith(span: Span, promise: Promise<unknown>): void {
  promise.then(
    () => span.end(),
    (error: unknown) => span.end(error),
  );
}
