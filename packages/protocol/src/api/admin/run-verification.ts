import { type CancelSignal, throwIfCanceled } from "@kvs/env/internal";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import { KnownOptions } from "../../base/known-options.ts";
import type { VerifyReport } from "../../data/verification.ts";
import { type Executor, PLAIN } from "../../executors/executor.ts";
import { VERIFY_WAIT_MS } from "../../requests/verify-requests.ts";

export interface VerifyOptions {
  /** Receives the report so far, at the start and then about once a second. */
  readonly onProgress?: ((report: VerifyReport) => void) | undefined;
  /**
   * Stops waiting within about a second. The verification continues, because other callers may be
   * waiting for it.
   */
  readonly signal?: CancelSignal | undefined;
}

/**
 * Starts or joins a verification, and polls it until it has a verdict.
 *
 * @param repaired The node that the run repairs first.
 */
export async function runVerification(
  executor: Executor,
  options?: VerifyOptions,
  repaired?: string,
): Promise<VerifyReport> {
  const call = repaired === undefined ? "verify" : "repair";
  const known = new KnownOptions<VerifyOptions>(call, { onProgress: true, signal: true });
  const { onProgress, signal } = known.read(options);
  if (onProgress !== undefined && typeof onProgress !== "function")
    throw badArgument(
      "onProgress",
      `onProgress must be a function, but got ${describeGiven(onProgress)}`,
    );
  if (signal !== undefined && typeof signal?.aborted !== "boolean")
    throw badArgument(
      "signal",
      `"signal" must be an AbortSignal, but got ${describeGiven(signal)}`,
    );
  const ask = async (runId?: string): Promise<VerifyReport> =>
    (await executor.execute({ type: "verify", runId, waitMs: VERIFY_WAIT_MS }, PLAIN)).report;
  throwIfCanceled(signal);
  let report = await (repaired === undefined
    ? ask()
    : executor.execute({ type: "repairNode", name: repaired }, PLAIN));
  while (report.verdict === undefined) {
    onProgress?.(report);
    throwIfCanceled(signal);
    report = await ask(report.id);
  }
  return report;
}
