/** The numbers from 0 below `count`, `size` at a time. */
export function* batchesOf(count: number, size: number): Generator<number[]> {
  for (let first = 0; first < count; first += size) {
    yield Array.from({ length: Math.min(size, count - first) }, (_, index) => first + index);
  }
}
