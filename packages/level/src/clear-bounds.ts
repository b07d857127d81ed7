/**
 * Refuses a `clear` with a bound that is `undefined`. The base class would encode it as a key, such
 * as the string "undefined", and delete a range that the caller never named.
 */
import { KvsError } from "@kvs/env";
import { AbstractSublevel } from "abstract-level";

const BOUNDS = ["gt", "gte", "lt", "lte"] as const;

/** @throws {KvsError} `BAD_OPTION`. */
export function checkClearBounds(options: object | undefined): void {
  const given = Object.entries(options ?? {});
  const name = BOUNDS.find((bound) =>
    given.some(([key, value]) => key === bound && value === undefined),
  );
  if (name === undefined) return;
  const message = `the option "${name}" of clear must not be undefined; omit it to delete without that bound`;
  throw new KvsError("BAD_OPTION", message, { outcome: "none", details: { option: name } });
}

/** A sublevel encodes its bounds before its database sees them, so it checks them itself. */
export class CheckedSublevel extends AbstractSublevel<unknown, unknown, unknown, unknown> {
  constructor(parent: unknown, name: unknown, options: unknown) {
    super(...([parent, name, options] as unknown as [never, never])); // its types have other parameters
  }

  override async clear(options?: object): Promise<void> {
    checkClearBounds(options);
    return super.clear(options ?? {});
  }

  _sublevel(name: unknown, options: unknown): CheckedSublevel {
    return new CheckedSublevel(this, name, options);
  }
}
