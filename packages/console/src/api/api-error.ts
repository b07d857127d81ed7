/** What the server says of a failure; docs/errors.md lists the codes. */
export interface ErrorMembers {
  readonly code: string;
  readonly message: string;
  readonly outcome?: "none" | "applied" | "unknown";
  readonly retryable?: boolean;
  readonly details?: Readonly<Record<string, unknown>>;
}

/**
 * A request has failed. Beside the server's codes there are `UNREACHABLE`, if no answer came, and `NOT_API`, if the answer
 * is not one of the API, such as a proxy's page.
 */
export class ApiError extends Error {
  /** 0 if no answer came. */
  readonly status: number;
  readonly code: string;
  readonly outcome: "none" | "applied" | "unknown";
  readonly retryable: boolean;
  readonly details: Readonly<Record<string, unknown>>;

  constructor(status: number, members: ErrorMembers) {
    super(members.message);
    this.status = status;
    this.code = members.code;
    this.outcome = members.outcome ?? "none";
    this.retryable = members.retryable ?? false;
    this.details = members.details ?? {};
  }
}

/** Whether an error is an `ApiError`, and has one of the codes if any are given. */
export function isApiError(error: unknown, ...codes: readonly string[]): error is ApiError {
  return error instanceof ApiError && (codes.length === 0 || codes.includes(error.code));
}

/**
 * The error in the body of an answer that has failed.
 *
 * @param mayWrite Whether the request can change anything.
 */
export function errorOfAnswer(status: number, text: string, mayWrite = false): ApiError {
  try {
    const { error, result } = JSON.parse(text) as { error: ErrorMembers; result?: object };
    // A failed `bulkWrite` also says what it has written.
    const details = { ...error.details, ...(result && { result }) };
    if (typeof error.code === "string") return new ApiError(status, { ...error, details });
  } catch {
    // A proxy, or a part of the server outside the API, has answered.
  }
  const words = text.startsWith("<") ? "" : text.trim().slice(0, 300);
  const message = words === "" ? `the server responded with status ${status}` : words;
  // A proxy reports a server error if it has lost the response, and the write may have been applied.
  const outcome = mayWrite && status >= 500 ? "unknown" : "none";
  return new ApiError(status, { code: "NOT_API", message, outcome, retryable: status >= 429 });
}

/** The message of any error, as a sentence. */
export function messageOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  const sentence = /^[a-z]+[ ,]/.test(text) ? text[0]!.toUpperCase() + text.slice(1) : text;
  return /[.?!]$/.test(sentence) ? sentence : `${sentence}.`;
}
