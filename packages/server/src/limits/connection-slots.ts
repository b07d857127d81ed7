/**
 * Enforces `limits.connections` on the main port, and reserves a few more slots for administrators,
 * like PostgreSQL's `superuser_reserved_connections`.
 *
 *   arrival ──(a slot is free)──────────────────────▶ regular
 *      └──▶ waiting ──(login; a slot is free by now)───▲
 *              ├──────(login of an administrator)───▶ reserved
 *              └──────(any other login, or evicted)─▶ closed
 *
 * 1. Only a login shows who the caller is, so the port accepts connections beyond the limit.
 * 2. The oldest waiting connection is evicted for a new one. Refusing the newest would let
 *    connections that never log in keep the administrators out.
 * 3. An application may leak connections with an administrator's rights, and on a server without
 *    accounts every client has those. So only kvsctl gets the whole reserve.
 * 4. A node's connection has no login. Beyond the limit it works while it waits.
 */
import { type Connection, KvsError } from "@kvs/env";
import { type Caller } from "../base/guard.ts";

const RESERVED_FOR_KVSCTL = 8;
/** The part of that reserve that other clients may fill, if they log in as an administrator. */
const RESERVED_FOR_LOGINS = 4;
const WAITING_MAX = 256;

/** What the port accepts beyond the limit. An evicted connection takes a moment to close. */
export const CONNECTIONS_BEYOND_LIMIT: number = RESERVED_FOR_KVSCTL + 2 * WAITING_MAX;

export class ConnectionSlots {
  readonly #connectionsMax: number;
  readonly #isAdministrator: (caller: Caller) => boolean;
  readonly #regular = new Set<Connection>();
  readonly #reserved = new Set<Connection>();
  /** Oldest first. */
  readonly #waiting = new Set<Connection>();
  /** The connections of nodes. Their owners do not call `release`, so they are polled. */
  readonly #ofNodes = new Set<Connection>();

  constructor(connectionsMax: number, isAdministrator: (caller: Caller) => boolean) {
    this.#connectionsMax = connectionsMax;
    this.#isAdministrator = isAdministrator;
  }

  /** Counts a new connection. A client's connection must be released when it has closed. */
  add(connection: Connection, from: "client" | "node"): void {
    if (this.#hasRegularSlot()) this.#regular.add(connection);
    else this.#waiting.add(connection);
    if (from === "node") this.#ofNodes.add(connection);
    if (this.#waiting.size <= WAITING_MAX) return;
    const [oldest] = this.#waiting;
    this.release(oldest!);
    oldest!.close("discard");
  }

  /**
   * Ensures that a connection has a slot once its caller has logged in.
   *
   * @throws {KvsError} `NET_REJECTED` with status 503, as a full port does, so that clients of all
   *   releases report the connection limit and try again.
   */
  admit(connection: Connection, caller: Caller): void {
    if (this.#regular.has(connection)) return;
    if (this.#hasRegularSlot() && this.#waiting.delete(connection)) this.#regular.add(connection);
    else if (!this.reserve(connection, caller)) {
      const options = { outcome: "none", retryable: true, details: { status: 503 } } as const;
      throw new KvsError("NET_REJECTED", "the server has reached its connection limit", options);
    }
  }

  /** Moves a connection to the reserve if its caller may use that. Returns whether it is there. */
  reserve(connection: Connection, caller: Caller): boolean {
    if (this.#reserved.has(connection)) return true;
    const isKvsctl = caller.client === "kvsctl";
    if (!isKvsctl && caller.principal.type === "anonymous") return false;
    if (this.#reserved.size >= (isKvsctl ? RESERVED_FOR_KVSCTL : RESERVED_FOR_LOGINS)) return false;
    if (!this.#isAdministrator(caller)) return false;
    // A connection that was evicted during its login is in neither set.
    if (!this.#waiting.delete(connection) && !this.#regular.delete(connection)) return false;
    this.#reserved.add(connection);
    return true;
  }

  release(connection: Connection): void {
    this.#regular.delete(connection);
    this.#reserved.delete(connection);
    this.#waiting.delete(connection);
    this.#ofNodes.delete(connection);
  }

  #hasRegularSlot(): boolean {
    for (const connection of this.#ofNodes) {
      if (connection.isOpen === false) this.release(connection);
    }
    return this.#regular.size < this.#connectionsMax;
  }
}
