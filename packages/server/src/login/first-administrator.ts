/**
 * The way into a cluster that needs login and has no account. There is no default password: whoever can read the
 * leader's log, or write its configuration, becomes the first administrator.
 *
 * Only the leader acts. A follower could not create the account, and may only seem to have none because it lags.
 */
import { decodeBase64, encodeUtf8, toHex } from "@kvs/codec/internal";
import { type Environment, hashesOf, isKvsError } from "@kvs/env/internal";
import {
  type ScramVerifier,
  type Setup,
  protocolError,
  scramVerifier,
} from "@kvs/protocol/internal";
import { type Accounts } from "../accounts/account-view.ts";
import { type LoginOptions } from "./login-options.ts";

/** 96 bits: nobody guesses them over a network, however fast. */
const CODE_BYTES = 12;
/** After a failure, such as a node that is too old for accounts. */
const RETRY_MS = 5000;

export class FirstAdministrator {
  readonly #environment: Environment;
  readonly #accounts: Accounts;
  readonly #configured: LoginOptions["firstAdministrator"];
  readonly #created: (name: string) => void;
  #code: string | undefined;
  #preparing: Promise<void> | undefined;
  #notBeforeMs = -Infinity;

  /** @param created Told of an administrator that was made from the configuration. */
  constructor(
    environment: Environment,
    accounts: Accounts,
    configured: LoginOptions["firstAdministrator"],
    created: (name: string) => void,
  ) {
    this.#environment = environment;
    this.#accounts = accounts;
    this.#configured = configured;
    this.#created = created;
  }

  /** Creates the configured administrator, or logs the code, if that is due. Resolves when it has been tried. */
  prepare(): Promise<void> | undefined {
    const { clock, trace } = this.#environment;
    const { hasAccounts, isLeading } = this.#accounts;
    const isDue = !hasAccounts && isLeading && this.#code === undefined;
    if (!isDue || clock.monotonicMs() < this.#notBeforeMs) return this.#preparing;
    this.#preparing ??= this.#prepare()
      .catch((error: unknown) => {
        if (!isKvsError(error)) throw error;
        if (error.retryable || error.code === "ACCOUNT_EXISTS") return;
        this.#notBeforeMs = clock.monotonicMs() + RETRY_MS;
        const fields = { error: error.message };
        trace.event("warn", "server.login", "could not create the first administrator", fields);
      })
      .finally(() => (this.#preparing = undefined));
    return this.#preparing;
  }

  /** Whether this is the code that this node has logged. Spaces, dashes and case do not count. */
  isCode(given: string): boolean {
    const plain = encodeUtf8(given.replace(/[\s-]/g, "").toLowerCase());
    if (this.#code === undefined) return false;
    return hashesOf(this.#environment).areEqual(plain, encodeUtf8(this.#code));
  }

  async #prepare(): Promise<void> {
    const { random, trace } = this.#environment;
    await this.#accounts.catchUp(); // a new leader may not have applied all that was committed
    if (this.#accounts.hasAccounts) return;
    if (this.#configured === undefined) {
      this.#code = toHex(random.fill(new Uint8Array(CODE_BYTES)));
      const command = `kvsctl setup --code ${this.#code.replace(/(.{4})(?=.)/g, "$1-")}`;
      const message = "no accounts exist yet; run this command to create the first administrator";
      trace.event("warn", "server.login", message, { command });
      return;
    }
    const { name, password } = this.#configured;
    const verifier = await scramVerifier(hashesOf(this.#environment), random, password);
    await this.#accounts.createFirstAdministrator(name, verifier);
    this.#created(name);
  }
}

/** @throws {KvsError} `PROTOCOL_HANDSHAKE`. The accounts check lengths and bounds. */
export function verifierOf(setup: Setup): ScramVerifier {
  const [salt, storedKey, serverKey] = [setup.salt, setup.storedKey, setup.serverKey].map((text) =>
    decodeBase64(text),
  );
  if (salt === undefined || storedKey === undefined || serverKey === undefined) {
    throw protocolError(
      "PROTOCOL_HANDSHAKE",
      "the password verifier in the setup request must be base64",
    );
  }
  return { salt, iterations: setup.iterations, storedKey, serverKey };
}
