/** The options `insertionOrder`, `capped`, `size` and `max` of a collection. */
import { type CreateCollectionOptions, protocolError } from "@kvs/protocol/internal";
import type { Cap } from "./order-index.ts";

export type OrderOptions = Pick<
  CreateCollectionOptions,
  "insertionOrder" | "capped" | "size" | "max"
>;

/** As in MongoDB. */
const SIZE_MAX: number = 2 ** 50;
const COUNT_MAX: number = 2 ** 31 - 1;

/** The options in the one form in which they are stored. @throws {KvsError} `BAD_OPTION`. */
export function storedOrderOptions(options: OrderOptions): OrderOptions {
  const { insertionOrder, capped, size, max } = options;
  for (const [name, flag] of Object.entries({ insertionOrder, capped })) {
    if (flag !== undefined && typeof flag !== "boolean")
      throw badOption(`"${name}" must be true or false`, 14);
  }
  if (capped !== true) {
    if ((size ?? max) !== undefined)
      throw badOption(
        '"size" and "max" are only valid for a capped collection; add capped: true',
        72,
      );
    return insertionOrder === true ? { insertionOrder } : {};
  }
  if (insertionOrder === false)
    throw badOption(
      "a capped collection always keeps insertion order; remove insertionOrder: false",
      72,
    );
  if (size === undefined)
    throw badOption(
      'a capped collection requires "size", the maximum total size of its documents in bytes',
      72,
    );
  return {
    capped,
    size: checkedLimit("size", size, SIZE_MAX),
    ...(max !== undefined && { max: checkedLimit("max", max, COUNT_MAX) }),
  };
}

/** @throws {KvsError} `BAD_OPTION` if the changes have limits, and the collection is not capped. */
export function checkCapChange(own: OrderOptions | undefined, { size, max }: OrderOptions): void {
  if ((size ?? max) !== undefined && own?.capped !== true)
    throw badOption('cannot change "size" or "max", because the collection is not capped', 72);
}

export function hasOrder({ insertionOrder, capped }: OrderOptions): boolean {
  return insertionOrder === true || capped === true;
}

export function capOf({ capped, size, max = Infinity }: OrderOptions = {}): Cap | undefined {
  return capped === true ? { bytesMax: Number(size), countMax: max } : undefined;
}

function checkedLimit(name: string, given: unknown, highest: number): number {
  const limit = typeof given === "string" ? Number.NaN : Number(given);
  if (Number.isInteger(limit) && limit >= 1 && limit <= highest) return limit;
  throw badOption(`"${name}" of a capped collection must be an integer from 1 to ${highest}`, 2);
}

function badOption(message: string, mongoCode: number): Error {
  return protocolError("BAD_OPTION", message, { details: { mongoCode } });
}
