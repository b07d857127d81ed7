/** As `instanceof Error`, and also for Node's own errors where this code runs in a context with another `Error`, as in Jest. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}
