// oxlint-disable-next-line typescript/unbound-method -- It is called with a receiver.
const { charCodeAt } = String.prototype;

/**
 * `text.charCodeAt(at)`, for loops over the texts of a program.
 *
 * V8 has a dozen layouts of strings. Once a place in the code has seen more than four of them, or any library has
 * declared a subclass of `String` (ioredis does), it looks the method up for each character: 50 ns in place of 8. The
 * same holds for `length`, so such a loop reads that once.
 */
export function codeUnitAt(text: string, at: number): number {
  return charCodeAt.call(text, at);
}
