/**
 * Keeps large stored shapes ready for questions. Decoding a border and building its tree of edges takes far longer than the
 * question whether it holds a point.
 *
 * 1. A shape is found by its encoded bytes, which are compared in full. So no write has to tell the cache, and transactions
 *    and reads of the past get the shape of the version that they see.
 * 2. A shape in use counts as decoded memory of its query, because the cache may evict it meanwhile.
 */
import { crc32, decodeExactListedInTurns, decodedSizeInTurns } from "@kvs/codec/internal";
import { type CacheEntry, FairCache, inTurns } from "@kvs/env/internal";
import { type Figure, type Shape, readShapeInSlices } from "@kvs/geo";
import { type Decoding } from "../language/stored-members.ts";
import { haveSameBytes } from "./indexed-members.ts";
import type { Shared } from "./packed/packing.ts";

/** The most heap that an edge takes with its part of a tree, that a point, line or ring adds, and that a figure adds for its first edges. */
const HEAP_BYTES = { edge: 232, path: 1024, figure: 128 << 10 } as const;
/** The checksum of a key covers so many bytes at each end of a shape. */
const KEY_BYTES = 4096;

/** A value that an index has validated. */
export interface EncodedShape {
  readonly bytes: Uint8Array;
  readonly shared: Shared;
}

interface CachedShape extends CacheEntry {
  readonly encoded: Uint8Array;
  readonly decodedBytes: number;
  readonly figure: Figure;
}

export class ShapeCache {
  readonly #shapes = new Map<string, CachedShape>();

  /**
   * Asks a question about a shape. The answer is false for a value that is none.
   *
   * @throws {KvsError} `MEMORY_LIMIT`.
   */
  async ask(
    stored: EncodedShape,
    { turns, decoding }: Decoding,
    question: (shape: Shape) => Promise<boolean>,
  ): Promise<boolean> {
    const { bytes } = stored;
    const key = keyOf(stored);
    const find = async (): Promise<CachedShape | undefined> => {
      const cached = this.#shapes.get(key);
      return cached && (await haveSameBytes(cached.encoded, bytes, turns)) ? cached : undefined;
    };
    const decodedBytes = (await find())?.decodedBytes ?? (await decodedSizeInTurns(bytes, turns));
    const answer = async (): Promise<boolean> => {
      // The query may have waited for memory, while another one read this shape or pushed it out.
      const cached = await find();
      if (cached !== undefined) {
        cached.isUsed = true;
        return question(cached.figure);
      }
      const value = await decodeExactListedInTurns(bytes, turns);
      const shape = await inTurns(readShapeInSlices(value, true), turns);
      if (typeof shape === "string") return false;
      if (shape.type === "figure") this.#keep(key, stored, shape, decodedBytes);
      return question(shape);
    };
    return decoding === undefined ? answer() : decoding.run(decodedBytes, answer);
  }

  #keep(key: string, stored: EncodedShape, figure: Figure, decodedBytes: number): void {
    const { caches, owner, group } = stored.shared;
    const room = caches.of("searchPages", (limitBytes) => new FairCache(limitBytes));
    const bytes = stored.bytes.length + heapBytesOf(figure);
    // A larger shape would push out nearly everything else of its database.
    if (2 * bytes > room.limitBytes) return;
    const before = this.#shapes.get(key);
    if (before !== undefined) room.remove(before);
    const encoded = new Uint8Array(stored.bytes);
    const entry = {
      bytes,
      owner,
      evictionGroup: group,
      encoded,
      decodedBytes,
      figure,
      evict: () => void this.#shapes.delete(key),
    };
    this.#shapes.set(key, entry);
    room.add(entry);
  }
}

function keyOf({ bytes, shared }: EncodedShape): string {
  const checksum = crc32(bytes.subarray(-KEY_BYTES), crc32(bytes.subarray(0, KEY_BYTES)));
  return [shared.owner, bytes.length, checksum].join();
}

function heapBytesOf({ paths, polygons }: Figure): number {
  const pathCount = polygons.reduce((count, { rings }) => count + rings.length, paths.length);
  const { edges } = paths[0] ?? polygons[0]!.rings[0]!;
  return HEAP_BYTES.figure + HEAP_BYTES.path * pathCount + HEAP_BYTES.edge * edges.capacity;
}
