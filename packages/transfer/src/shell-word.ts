/** Quotes an argument in a message's advice, so that a POSIX shell reads it as one word. */
export function shellWord(text: string): string {
  return /^[\p{L}\w.=-]+$/u.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** The option of `kvsctl import` that gives a column one of these types. */
export function typeOption(column: string, ...types: readonly string[]): string {
  return `--type ${types.map((type) => shellWord(`${column}=${type}`)).join(" or ")}`;
}
