/** A row has four bits for the count. */
const COUNT_MAX = 15;

/**
 * Collects the lengths in bytes of a document's first top-level objects and arrays, in their order.
 * That of the last member is left out, because no walk has to pass it. One instance serves many
 * documents, so that an import allocates nothing for them.
 */
export class ContainerLengths {
  /** Only the first `count` are valid. */
  readonly values: number[] = [];
  count = 0;

  /** Begins the next document. */
  reset(): this {
    this.count = 0;
    return this;
  }

  add(length: number): void {
    if (this.count < COUNT_MAX) this.values[this.count++] = length;
  }
}
