/** Checks for the arguments of the log's public calls. Each throws `BAD_ARGUMENT`. */
import {
  type Check,
  aBoolean,
  badArgument,
  integerFrom,
  objectWith,
  optionsOf,
  requireFunction,
  requireObject,
  satisfying,
  secretObjectWith,
} from "@kvs/env/internal";
import type { SpaceRequest } from "./log-space.ts";

/** Checks an upper bound that need not be a record's position: it may be negative, or have a fraction. */
export function requireAtMost(name: string, position: number, max: number): void {
  if (typeof position === "number" && position <= max) return;
  throw badArgument(name, `a number up to ${max}`, position);
}

/** An estimate of bytes may have a fraction. An infinite one would fill the disk with segments. */
const aSize: Check = satisfying(
  "a finite number of at least 0",
  (value) => Number.isFinite(value) && (value as number) >= 0,
);

export function requireSpaceRequest(bytes: number, request: SpaceRequest): void {
  aSize("bytes", bytes);
  requireObject("request", request);
  if (request.urgent !== undefined) aBoolean("request.urgent", request.urgent);
}

export const anEnvironment: Check = objectWith({ disk: objectWith({ open: requireFunction }) });

/** `currentId` may change at any time, so it is checked whenever a record is encrypted. */
export const dataKeys: Check = secretObjectWith({ cipherOf: requireFunction });

export const aCipher: Check = secretObjectWith({ seal: requireFunction, open: requireFunction });

export const writeOptions: Check = optionsOf({ kind: integerFrom(1, 255) }, { type: ["kind"] });

/** An ignored start position would replay the whole log, so the likely names for it are refused. */
export const recordsOptions: Check = optionsOf(
  {
    from: integerFrom(0),
    follow: aBoolean,
    signal: objectWith({ addEventListener: requireFunction, removeEventListener: requireFunction }),
  },
  {
    after: ["from"],
    next: ["from"],
    offset: ["from"],
    position: ["from"],
    since: ["from"],
    start: ["from"],
    live: ["follow"],
    tail: ["follow"],
  },
);
