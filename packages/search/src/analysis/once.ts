/** Makes a value at its first use, so that a program that searches nothing builds no tables. */
export function once<T extends object>(make: () => T): () => T {
  let value: T | undefined;
  return () => (value ??= make());
}
