/** The options `insertionOrder`, `capped`, `size` and `max` of a collection. */
import { type CreateCollectionOptions, protocolError } from "@kvs/protocol";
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
      throw badOption(`${name} is true or false`, 14);
  }
  if (capped !== true) {
    if ((size ?? max) !== undefined)
      throw badOption("size and max are options of capped collections; add capped: true", 72);
    return insertionOrder === true ? { insertionOrder } : {};
  }
  if (insertionOrder === false)
    throw badOption("a capped collection always has insertion order; leave that option out", 72);
  if (size === undefined)
    throw badOption("a capped collection needs size, the most bytes of its documents", 72);
  return {
    capped,
    size: checkedLimit("size", size, SIZE_MAX),
    ...(max !== undefined && { max: checkedLimit("max", max, COUNT_MAX) }),
  };
}

/** @throws {KvsError} `BAD_OPTION` if the changes have limits, and the collection is not capped. */
export function checkCapChange(own: OrderOptions | undefined, { size, max }: OrderOptions): void {
  if ((size ?? max) !== undefined && own?.capped !== true)
    throw badOption("the collection is not capped, so it has no size or max to change", 72);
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
  throw badOption(`${name} of a capped collection is an integer from 1 to ${highest}`, 2);
}

function badOption(message: string, mongoCode: number): Error {
  return protocolError("BAD_OPTION", message, { details: { mongoCode } });
}
