/**
 * Whether a failed operation took effect.
 *
 * - `none`: it did not take effect, and never will.
 * - `applied`: it took effect, although the call failed.
 * - `unknown`: it may have taken effect. Read before you retry.
 */
export type Outcome = "none" | "applied" | "unknown";

/** Plain facts for logs and the wire: ids and numbers, never user values. */
export type ErrorDetails = Readonly<Record<string, string | number | boolean>>;

export interface KvsErrorOptions {
  /** What is known of the effect. Required, so that nobody claims "none" by forgetting to think. */
  readonly outcome: Outcome;
  /** Whether the same request may succeed later, unchanged. Default: false. */
  readonly retryable?: boolean;
  readonly details?: ErrorDetails;
  readonly cause?: unknown;
}

/**
 * The error for every operational failure, such as a full disk, a lost leader, a conflict or a
 * corrupt page. Branch on `code`, never on the message. Codes are part of the public interface and
 * are never renamed.
 *
 * The message says what happened and what to do. It begins with the code, so that you can look up a
 * bare log line in docs/errors.md.
 *
 * There is only one class, because subclasses would survive neither the network nor two loaded
 * copies of a package. `outcome` has no default, because a default would be a false promise
 * wherever somebody forgot to set it. `details` end up in logs, so keep users' data out of them.
 */
export class KvsError<Code extends string = string> extends Error {
  override readonly name = "KvsError";
  /**
   * Says what happened. A code has a layer's prefix and a reason, as in `WAL_SYNC_FAILED`, or is a
   * general one such as `OVERLOADED`. docs/errors.md lists them all.
   */
  readonly code: Code;
  /** Whether the same call may succeed later. */
  readonly retryable: boolean;
  /** Whether the failed write took effect. Check it before you retry a write. */
  readonly outcome: Outcome;
  /** Ids and numbers for logs. They never include your data. */
  readonly details: ErrorDetails;

  /** Also true of the errors of another copy of this package, which a bundler or a second installation brings. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (Function.prototype[Symbol.hasInstance].call(this, value)) return true;
    if (this !== KvsError || Object.prototype.toString.call(value) !== "[object Error]")
      return false;
    const { name, code, outcome } = value as Partial<KvsError>;
    return name === "KvsError" && typeof code === "string" && typeof outcome === "string";
  }

  constructor(code: Code, message: string, options: KvsErrorOptions) {
    super(`${code}: ${message}`, "cause" in options ? { cause: options.cause } : undefined);
    this.code = code;
    this.retryable = options.retryable ?? false;
    this.outcome = options.outcome;
    this.details = options.details ?? {};
  }
}

/** Whether `error` is a `KvsError`, and of one of `codes` if any are given. */
export function isKvsError(error: unknown, ...codes: readonly string[]): error is KvsError {
  return error instanceof KvsError && (codes.length === 0 || codes.includes(error.code));
}

/** The message of an error without the code before it: for people, or for another error, which puts its own there. */
export function withoutCode({ code, message }: Pick<KvsError, "code" | "message">): string {
  return message.startsWith(`${code}: `) ? message.slice(code.length + 2) : message;
}
