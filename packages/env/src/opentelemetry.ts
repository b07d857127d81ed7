/**
 * Spans that OpenTelemetry records. Nothing of it is imported: the types below are the part of `@opentelemetry/api` 1.x
 * that is used, and its objects come from the application or from the server program.
 *
 * The SDK runs the application's samplers and span processors within its calls, and lets their errors through. Such an
 * error in the middle of a commit would leave its caller unanswered and its keys locked. So it only costs the span.
 */
import { type Clock } from "./clock.ts";
import { isKvsError } from "./kvs-error.ts";
import type { Span, SpanAttributes, SpanKind, SpanParent, Tracer } from "./span.ts";

/** Where `@opentelemetry/api` keeps what an application has registered, so that all copies of version 1 share it. */
const API_KEY = Symbol.for("opentelemetry.js.api.1");
/** The key of the active span in a context. */
const SPAN_KEY = Symbol.for("OpenTelemetry Context Key SPAN");
const SAMPLED_FLAG = 1;
const STATUS_ERROR = 2;
const KINDS = { internal: 0, server: 1, client: 2 };

/** The most spans of one request in one process. A batch may wait for thousands of locks. */
const SPANS_MAX = 64;
/** A wall clock that is further behind than its rounding explains was set back. */
const SET_BACK_MS = 2;

/**
 * Returns a tracer for the calls that an application makes while it has an active, sampled span.
 *
 * @param globals `globalThis`.
 */
export function applicationTracer(clock: Clock, globals: object): Tracer {
  return new ApplicationTracer(new SpanRecorder(clock), globals);
}

class ApplicationTracer implements Tracer {
  readonly #recorder: SpanRecorder;
  readonly #globals: { readonly [API_KEY]?: RegisteredApi };

  constructor(recorder: SpanRecorder, globals: object) {
    this.#recorder = recorder;
    this.#globals = globals;
  }

  get isOn(): boolean {
    return this.#globals[API_KEY]?.trace !== undefined;
  }

  sample(): SpanParent | undefined {
    const api = this.#globals[API_KEY];
    if (api?.trace === undefined) return undefined;
    try {
      const context = api.context?.active();
      const active = context?.getValue(SPAN_KEY) as OpenTelemetrySpan | undefined;
      if (active === undefined || (active.spanContext().traceFlags & SAMPLED_FLAG) === 0)
        return undefined;
      return this.#recorder.below(api.trace.getTracer("kvs"), context!);
    } catch {
      return undefined;
    }
  }
}

/** Creates spans with an OpenTelemetry tracer, and sets their timestamps. */
export class SpanRecorder {
  readonly #clock: Clock;
  /**
   * The wall clock less the monotonic one. The wall clock is cut to whole milliseconds, which is longer than most steps
   * take, so the largest difference that was seen is the best.
   */
  #offsetMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns the parent for the spans of one request: the span in `context`, or a new trace if the
   * context has no span.
   */
  below(tracer: OpenTelemetryTracer, context: OpenTelemetryContext): SpanParent {
    const clock = this.#clock;
    const seenMs = clock.wallMs() - clock.monotonicMs();
    if (seenMs > this.#offsetMs || seenMs < this.#offsetMs - SET_BACK_MS) this.#offsetMs = seenMs;
    const request = { tracer, clock, offsetMs: this.#offsetMs, context, spanCount: 0 };
    return {
      child: (name, attributes, kind) => begin(request, undefined, { name, attributes, kind }),
    };
  }
}

/** What the spans of one request share. */
interface TracedRequest {
  readonly tracer: OpenTelemetryTracer;
  readonly clock: Clock;
  readonly offsetMs: number;
  readonly context: OpenTelemetryContext;
  spanCount: number;
}

interface SpanStart {
  readonly name: string;
  readonly attributes: SpanAttributes | undefined;
  readonly kind: SpanKind | undefined;
}

/** @param parent `undefined` for the span that the request's context holds. */
function begin(
  request: TracedRequest,
  parent: OpenTelemetrySpan | undefined,
  { name, attributes = {}, kind = "internal" }: SpanStart,
): Span | undefined {
  if (request.spanCount++ >= SPANS_MAX) return undefined;
  const options = { kind: KINDS[kind], attributes, startTime: timeOf(request) };
  try {
    const { tracer, context } = request;
    const within = parent === undefined ? context : context.setValue(SPAN_KEY, parent);
    const span = tracer.startSpan(name, options, within);
    return span.isRecording() ? new RecordedSpan(request, span) : undefined;
  } catch {
    return undefined;
  }
}

function timeOf({ clock, offsetMs }: TracedRequest): number {
  return offsetMs + clock.monotonicMs();
}

class RecordedSpan implements Span {
  readonly traceId: string;
  readonly #spanId: string;
  readonly #request: TracedRequest;
  readonly #span: OpenTelemetrySpan;

  constructor(request: TracedRequest, span: OpenTelemetrySpan) {
    this.#request = request;
    this.#span = span;
    const { traceId, spanId } = span.spanContext();
    this.traceId = traceId;
    this.#spanId = spanId;
  }

  get traceparent(): string {
    return `00-${this.traceId}-${this.#spanId}-01`;
  }

  child(name: string, attributes?: SpanAttributes, kind?: SpanKind): Span | undefined {
    return begin(this.#request, this.#span, { name, attributes, kind });
  }

  set(attribute: string, value: string | number): void {
    try {
      if (this.#span.isRecording()) this.#span.setAttribute(attribute, value);
    } catch {
      // The span lacks the attribute.
    }
  }

  end(error?: unknown): void {
    try {
      if (this.#span.isRecording()) this.#end(error);
    } catch {
      // The span may be lost.
    }
  }

  #end(error: unknown): void {
    if (error !== undefined) {
      // The message of an error may quote a key.
      this.set(
        "error.type",
        isKvsError(error) ? error.code : typeof error === "number" ? `${error}` : "_OTHER",
      );
      this.#span.setStatus({ code: STATUS_ERROR });
    }
    this.#span.end(timeOf(this.#request));
  }
}

interface RegisteredApi {
  readonly trace?: { getTracer(name: string): OpenTelemetryTracer };
  readonly context?: { active(): OpenTelemetryContext };
}

interface OpenTelemetryTracer {
  startSpan(name: string, options: object, context: OpenTelemetryContext): OpenTelemetrySpan;
}

interface OpenTelemetryContext {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): OpenTelemetryContext;
  deleteValue(key: symbol): OpenTelemetryContext;
}

interface OpenTelemetrySpan {
  spanContext(): { readonly traceId: string; readonly spanId: string; readonly traceFlags: number };
  isRecording(): boolean;
  setAttribute(name: string, value: string | number): unknown;
  setStatus(status: { readonly code: number }): unknown;
  end(timeMs: number): void;
}
