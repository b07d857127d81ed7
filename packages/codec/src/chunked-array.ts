import { type DocumentValue } from "./document-value.ts";

type Elements = readonly DocumentValue[];

/** The longest array that is decoded in one piece. */
export const PLAIN_ELEMENTS_MAX: number = 1 << 20;
/** Elements of each chunk but the last. */
export const CHUNK_ELEMENTS: number = 1 << 16;

interface Chunked {
  readonly chunks: readonly Elements[];
  readonly encoded: Uint8Array;
}

const CHUNKED: unique symbol = Symbol("chunked");

/**
 * Collects more than `PLAIN_ELEMENTS_MAX` elements in chunks. V8 allocates a plain array in one step, which takes 55 ms for
 * 8 million elements even if their number is known in advance.
 */
export class ArrayChunker {
  readonly #chunks: DocumentValue[][] = [];
  #length = 0;

  add(value: DocumentValue): void {
    if (this.#length++ % CHUNK_ELEMENTS === 0) this.#chunks.push([value]);
    else this.#chunks.at(-1)!.push(value);
  }

  /** A read-only view of the chunks as one array. Reading an element through it is slow, so long loops use `chunksOf`. */
  finish(encoded: Uint8Array): Elements {
    const [chunks, length] = [this.#chunks, this.#length];
    const get = (empty: Elements, name: string | symbol): unknown => {
      if (name === "length") return length;
      if (name === CHUNKED) return { chunks, encoded } satisfies Chunked;
      if (typeof name === "symbol" || name in empty) return Reflect.get(empty, name);
      const at = Number(name);
      return chunks[Math.floor(at / CHUNK_ELEMENTS)]?.[at % CHUNK_ELEMENTS];
    };
    return new Proxy<Elements>([], { get, has: (empty, name) => get(empty, name) !== undefined });
  }
}

/** Plain arrays that hold the elements in their order: the array itself, unless it was decoded in chunks. */
export function chunksOf(array: Elements): readonly Elements[] {
  return asChunked(array)?.chunks ?? [array];
}

/** What lies behind a view; `undefined` for a plain array. */
export function asChunked(array: Elements & { readonly [CHUNKED]?: Chunked }): Chunked | undefined {
  return array.length > PLAIN_ELEMENTS_MAX ? array[CHUNKED] : undefined;
}

/** The elements that are, or would be, in one chunk of an array. */
export function chunkAt(array: Elements, index: number): Elements {
  const from = index * CHUNK_ELEMENTS;
  return asChunked(array)?.chunks[index] ?? array.slice(from, from + CHUNK_ELEMENTS);
}
