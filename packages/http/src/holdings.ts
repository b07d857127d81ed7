/**
 * What callers have open between requests: cursors or transactions.
 *
 * 1. An id is 16 random bytes and the name of the node, in hexadecimal. Any node can tell from it where to forward a request.
 * 2. Only the account that has opened a thing finds it. For every other it does not exist. A JWT must claim the same roles,
 *    and a ruled one must have the same claims, because the thing keeps the guards of the one that opened it.
 * 3. A thing is released when it is over, or when the login that has opened it ends.
 */
import { decodeUtf8, encodeUtf8, fromHex, isUtf8, toHex } from "@kvs/codec/internal";
import { type Random } from "@kvs/env";
import { type HttpCaller } from "@kvs/protocol";
import { lastingClaims } from "./claims.ts";

const RANDOM_BYTES = 16;

export interface Held {
  readonly caller: HttpCaller;
  isOver(nowMs: number): boolean;
  /** Never fails. */
  release(): Promise<void>;
}

export class Holdings<T extends Held> {
  readonly #random: Random;
  /** By holder and id, the oldest first. */
  readonly #held = new Map<string, Map<string, T>>();
  #count = 0;
  #isClosed = false;

  constructor(random: Random) {
    this.#random = random;
  }

  get count(): number {
    return this.#count;
  }

  /** The ids of a caller, the oldest first. */
  idsOf(caller: HttpCaller): string[] {
    return [...(this.#held.get(holderOf(caller))?.keys() ?? [])];
  }

  /** @returns Its new id. */
  add(held: T, nodeName: string): string {
    const id = toHex(this.#random.fill(new Uint8Array(RANDOM_BYTES))) + toHex(encodeUtf8(nodeName));
    if (this.#isClosed) {
      void held.release();
      return id;
    }
    const holder = holderOf(held.caller);
    this.#held.set(holder, (this.#held.get(holder) ?? new Map<string, T>()).set(id, held));
    this.#count++;
    return id;
  }

  find(caller: HttpCaller, id: string): T | undefined {
    const held = this.#held.get(holderOf(caller))?.get(id);
    return held?.caller.refusal === undefined ? held : undefined;
  }

  /** Removes a thing without releasing it. */
  take(caller: HttpCaller, id: string): T | undefined {
    const holder = holderOf(caller);
    const own = this.#held.get(holder);
    const held = own?.get(id);
    if (held === undefined) return undefined;
    own!.delete(id);
    if (own!.size === 0) this.#held.delete(holder);
    this.#count--;
    return held;
  }

  sweep(nowMs: number): void {
    void this.#release((held) => held.isOver(nowMs) || held.caller.refusal !== undefined);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#release(() => true);
  }

  #release(isDue: (held: T) => boolean): Promise<unknown> {
    const releases: Promise<void>[] = [];
    for (const own of this.#held.values()) {
      for (const [id, held] of own) {
        if (isDue(held)) releases.push(this.take(held.caller, id)!.release());
      }
    }
    return Promise.all(releases);
  }
}

/** The name of the node that has made an id; `undefined` if the text is no id. */
export function nodeOf(id: string): string | undefined {
  if (!/^(?:[0-9a-f]{2}){17,300}$/.test(id)) return undefined;
  const name = fromHex(id.slice(2 * RANDOM_BYTES))!;
  return isUtf8(name) ? decodeUtf8(name) : undefined;
}

function holderOf({ owner, principal }: HttpCaller): string {
  if (principal.type !== "jwt") return owner;
  return `${owner} ${JSON.stringify(principal.roles)} ${lastingClaims(principal)}`;
}
