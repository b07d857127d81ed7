import { concatBytes } from "@kvs/codec/internal";
import { type ObjectStore, type TargetCallOptions } from "../src/object-store.ts";

/** Reads an object whole. */
export async function readObject(
  store: ObjectStore,
  name: string,
  options?: TargetCallOptions,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of store.read(name, options)) chunks.push(chunk);
  return concatBytes(chunks);
}
