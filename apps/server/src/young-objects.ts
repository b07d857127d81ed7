import { setFlagsFromString } from "node:v8";

/**
 * Has V8 make all objects in its young space from the next turn on. Otherwise it makes them in the old space wherever
 * most have once outlived a collection, as those of a long batch do; and each of them then keeps a whole request in
 * memory until the next full collection: docs/decisions/0037-fresh-maps.md.
 *
 * V8 reads this flag at each use (pretenuring-handler.cc, compilation-dependencies.cc). It is set after the start,
 * because V8 rejects the bytecode that Node.js and this server have saved once a flag differs.
 */
export function keepObjectsYoung(): void {
  setImmediate(() => setFlagsFromString("--no-allocation-site-pretenuring"));
}
