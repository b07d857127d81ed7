/** Turns failed attempts into results, and makes sure that a job's final failure is noticed. */
import { protocolError } from "../../base/protocol-error.ts";
import { type JobResult, QUEUE_PREFIX } from "../../requests/queue-requests.ts";
import { errorText } from "./error-text.ts";
import { type Claim, type Job, attemptsOf } from "./queue-job.ts";

/** Every runtime has it, and it reads nothing of the environment. */
declare const console: { error(message: string): void };

type Listener = (error: unknown, job?: Job<unknown, unknown>) => void;

export class JobFailures {
  readonly #queueName: string;
  readonly #attempts: number;
  readonly #onError: Listener | undefined;

  /** @param attempts The number of attempts of a job that has none of its own. */
  constructor(collection: string, attempts: number, onError: Listener | undefined) {
    this.#queueName = collection.slice(QUEUE_PREFIX.length);
    this.#attempts = attempts;
    this.#onError = onError;
  }

  /** Calls `onError`. What that throws is the program's unhandled error, and leaves the worker intact. */
  readonly report: Listener = (error, job) =>
    void Promise.resolve().then(() => this.#onError?.(error, job));

  /** Returns the result of an attempt that has failed. */
  resultOf(claim: Claim, cause: unknown): JobResult {
    const isLast = claim.attempt >= attemptsOf(claim, { attempts: this.#attempts });
    return { claim: claim.claim, outcome: isLast ? "exhausted" : "retry", error: errorText(cause) };
  }

  /** Prints a final failure, unless `onError` has received the handler's error. */
  noteThrown(key: unknown, result: JobResult): void {
    if (result.outcome !== "exhausted" || this.#onError !== undefined) return;
    // oxlint-disable-next-line eslint/no-console -- Without `onError`, nobody else would learn of it.
    console.error(`KVS: ${this.#describe(key, result)}`);
  }

  /** Prints or reports a final failure that no handler has thrown, such as a crash. */
  noteLost(key: unknown, result: JobResult): void {
    this.noteThrown(key, result);
    if (result.outcome === "exhausted")
      this.report(protocolError("LEASE_LOST", this.#describe(key, result)));
  }

  #describe(key: unknown, { error }: JobResult): string {
    const job = `the job ${JSON.stringify(key)} of the queue ${JSON.stringify(this.#queueName)}`;
    return `${job} has failed in its last attempt: ${error}`;
  }
}
