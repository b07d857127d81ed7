import {
  type Clock,
  NOT_SAMPLED,
  type SpanParent,
  SpanRecorder,
  type Tracer,
  scheduleUpkeep,
} from "@kvs/env/internal";
import type { Tracer as SdkTracer } from "@opentelemetry/api";
import type * as Sdk from "./sdk.ts";
import { type Sampling } from "./variables.ts";

/**
 * The most requests that a node traces in a second because their callers ask for it, and the most that it samples itself at a ratio of 1.
 * Callers could otherwise crowd out the node's own samples, and the default sampler would trace everything under any load.
 */
export const TRACED_PER_SECOND = 500;

const SAMPLED_FLAG = 1;

/**
 * Decides which requests a server traces. The SDK's samplers decide only after a span's ids are drawn, which takes longer
 * than a get. Here a request that is not sampled costs one random number.
 */
export class RequestSampler implements Tracer {
  readonly isOn = true;
  /** Copied, because `kvsdb` looks each member of the SDK up when it is used. */
  readonly #sdk: Pick<
    typeof Sdk,
    "ROOT_CONTEXT" | "SamplingDecision" | "parseTraceParent" | "trace"
  >;
  readonly #tracer: SdkTracer;
  readonly #recorder: SpanRecorder;
  readonly #sampling: Sampling;
  readonly #byTraceId: Sdk.TraceIdRatioBasedSampler;
  readonly #own: Allowance;
  readonly #ofCallers: Allowance;

  /** @param tracer Records every span. */
  constructor(clock: Clock, sdk: typeof Sdk, tracer: SdkTracer, sampling: Sampling) {
    const { ROOT_CONTEXT, SamplingDecision, parseTraceParent, trace } = sdk;
    this.#sdk = { ROOT_CONTEXT, SamplingDecision, parseTraceParent, trace };
    this.#tracer = tracer;
    this.#recorder = new SpanRecorder(clock);
    this.#sampling = sampling;
    this.#byTraceId = new sdk.TraceIdRatioBasedSampler(sampling.ratio);
    this.#own = new Allowance(clock);
    this.#ofCallers = new Allowance(clock);
  }

  sample(traceparent: string | undefined): SpanParent | undefined {
    if (traceparent === undefined) return this.#beginTrace();
    if (traceparent !== NOT_SAMPLED) return this.#continueTrace(traceparent);
    return this.#sampling.isParentBased ? undefined : this.#beginTrace();
  }

  #beginTrace(): SpanParent | undefined {
    // A ratio that somebody has chosen is not capped, because counts are estimated from it.
    const { ratio } = this.#sampling;
    if (ratio < 1 ? Math.random() >= ratio : !this.#own.tryTake()) return undefined;
    return this.#recorder.below(this.#tracer, this.#sdk.ROOT_CONTEXT);
  }

  /** W3C Trace Context has a malformed header ignored. */
  #continueTrace(traceparent: string): SpanParent | undefined {
    const { ROOT_CONTEXT, SamplingDecision, parseTraceParent, trace } = this.#sdk;
    const caller = parseTraceParent(traceparent);
    if (caller === null) return this.#beginTrace();
    const isSampled = this.#sampling.isParentBased
      ? (caller.traceFlags & SAMPLED_FLAG) !== 0
      : this.#byTraceId.shouldSample(ROOT_CONTEXT, caller.traceId).decision ===
        SamplingDecision.RECORD_AND_SAMPLED;
    if (!isSampled || !this.#ofCallers.tryTake()) return undefined;
    const context = trace.setSpanContext(ROOT_CONTEXT, { ...caller, isRemote: true });
    return this.#recorder.below(this.#tracer, context);
  }
}

/** Counts the traced requests of one second. A timer ends the second, so a request that is left out reads no clock. */
class Allowance {
  readonly #clock: Clock;
  #count = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  tryTake(): boolean {
    if (this.#count === TRACED_PER_SECOND) return false;
    if (this.#count++ === 0) scheduleUpkeep(this.#clock, 1000, this.#reset);
    return true;
  }

  readonly #reset = (): void => void (this.#count = 0);
}
