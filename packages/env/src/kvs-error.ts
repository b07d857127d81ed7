/**
 * Whether a failed operation took effect.
 *
 * - `none`: it did not take effect, and never will.
 * - `applied`: it took effect, although the call failed.
 * - `unknown`: it may have taken effect. Read before you retry.
 */
export type Outcome = "none" | "applied" | "unknown";

/** Facts about an error, for logs and the wire protocol: ids and numbers, never user data. */
export type ErrorDetails = Readonly<Record<string, string | number | boolean>>;

export interface KvsErrorOptions {
  /**
   * Whether the operation took effect. It is required, so that "none" is never claimed by accident.
   */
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
   * The error code, which identifies what happened. A code has a layer's prefix and a reason, as in
   * `WAL_SYNC_FAILED`, or is a general one such as `OVERLOADED`. docs/errors.md lists them all.
   */
  readonly code: Code;
  /** Whether the same call may succeed later. */
  readonly retryable: boolean;
  /** Whether the failed write took effect. Check it before you retry a write. */
  readonly outcome: Outcome;
  /** Ids and numbers for logs. They never include your data. */
  readonly details: ErrorDetails;

  /**
   * Makes `instanceof` also recognize errors from another copy of this package, which a bundler or
   * a second installation may load.
   */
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

/** Returns whether `error` is a `KvsError` and, if any `codes` are given, has one of them. */
export function isKvsError(error: unknown, ...codes: readonly string[]): error is KvsError {
  return error instanceof KvsError && (codes.length === 0 || codes.includes(error.code));
}

/**
 * Returns an error's message without the leading code, for display or for use in another error that
 * adds its own code.
 */
export function withoutCode({ code, message }: Pick<KvsError, "code" | "message">): string {
  return message.startsWith(`${code}: `) ? message.slice(code.length + 2) : message;
}
