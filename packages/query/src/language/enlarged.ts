/** Returns a copy of a typed array with a greater length. The new elements are 0. */
export function enlarged<T extends Uint8Array | Int32Array | Float64Array>(
  array: T,
  length: number,
): T {
  const copy = new (array.constructor as new (length: number) => T)(length);
  copy.set(array);
  return copy;
}
