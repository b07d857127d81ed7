/**
 * The login of one connection, in MongoDB's commands. The server decides; this file only carries the messages.
 *
 *   saslStart ──▶ challenged ──(saslContinue: proof)──▶ logged in ──(an empty saslContinue, unless skipEmptyExchange)
 *   authenticate (MONGODB-X509) ───────────────────────▲
 *
 * 1. `hello` may carry the first step. If that fails, it is left unanswered, and the driver sends it again on its own.
 * 2. Accounts belong to the cluster, so the database that a login names (`authSource`) is ignored.
 *
 * Source: auth.md and handshake.md of mongodb/specifications.
 */
import { type DocumentValue, decodeUtf8, encodeUtf8, isUtf8, toPlain } from "@kvs/codec/internal";
import { type KvsError, isKvsError, quote, withoutCode } from "@kvs/env/internal";
import { type GatewayClient, type GatewayScram, splitHeldRole } from "@kvs/protocol/internal";
import type { Reply } from "./command.ts";
import { mongoError } from "./commands/errors.ts";
import { numberIn } from "./commands/members.ts";
import { privilegesOf } from "./commands/privileges.ts";
import { memberOf } from "./hello.ts";

export const SCRAM = "SCRAM-SHA-256";
const X509 = "MONGODB-X509";
/** A connection has one conversation at a time. */
const CONVERSATION = 1;
/** The server's regular expressions never see more: a name has at most 128 characters. */
const PAYLOAD_BYTES_MAX = 4096;

/** Gives a member of a command. */
type Members = (name: string) => DocumentValue | undefined;

export class Login {
  readonly #client: GatewayClient;
  /** `ending`: the client is logged in, and will still send an empty message. */
  #conversation: { readonly scram: GatewayScram; readonly isShort: boolean } | "ending" | undefined;

  constructor(client: GatewayClient) {
    this.#client = client;
  }

  async saslStart(members: Members): Promise<Reply> {
    this.#conversation = undefined;
    this.#requireMechanism(members, SCRAM);
    const scram = await this.#client.logInByPassword(textOf(members("payload"))).catch(refuse);
    const isShort = memberOf(members("options"), "skipEmptyExchange") === true;
    this.#conversation = { scram, isShort };
    return step(scram.challenge, false);
  }

  saslContinue(members: Members): Reply {
    const conversation = this.#conversation;
    this.#conversation = undefined;
    if (conversation === undefined)
      throw mongoError(
        "ProtocolError",
        "no login is in progress; send saslStart before saslContinue",
      );
    if (conversation === "ending") return step("", true);
    try {
      const signature = conversation.scram.finish(textOf(members("payload")));
      if (!conversation.isShort) this.#conversation = "ending";
      return step(signature, conversation.isShort);
    } catch (error) {
      return refuse(error);
    }
  }

  async authenticate(members: Members): Promise<Reply> {
    this.#conversation = undefined;
    this.#requireMechanism(members, X509);
    await this.#client.logInByCertificate().catch(refuse);
    return { dbname: "$external", user: this.#client.principal!.name };
  }

  /** The members that `hello` adds for its `speculativeAuthenticate`. */
  async speculate(command: DocumentValue): Promise<Reply> {
    const members: Members = (name) => memberOf(command, name);
    try {
      const isScram = members("saslStart") !== undefined;
      const reply = await (isScram ? this.saslStart(members) : this.authenticate(members));
      return { speculativeAuthenticate: reply };
    } catch (error) {
      if (isKvsError(error)) return {};
      throw error;
    }
  }

  logout(): Reply {
    this.#conversation = undefined;
    this.#client.logOut();
    return {};
  }

  connectionStatus(members: Members): Reply {
    const { principal, roles } = this.#client;
    const db = principal?.method === "certificate" ? "$external" : "admin";
    const authenticatedUsers = principal?.type === "user" ? [{ user: principal.name, db }] : [];
    const authenticatedUserRoles = roles.map((held) => {
      const { role, database = "admin" } = splitHeldRole(held);
      return { role, db: database };
    });
    const flag = members("showPrivileges") ?? false;
    const isAsked = flag === true || (numberIn(flag) ?? 0) !== 0;
    const rights = isAsked ? this.#client.rightsOfRoles?.(roles) : undefined;
    const authenticatedUserPrivileges = rights && privilegesOf(rights);
    return {
      authInfo: { authenticatedUsers, authenticatedUserRoles, authenticatedUserPrivileges },
    };
  }

  #requireMechanism(members: Members, wanted: string): void {
    const mechanism = members("mechanism");
    if (mechanism === wanted) return;
    const named = typeof mechanism === "string" ? quote(mechanism) : "of this command";
    const message = `KVS does not support the authentication mechanism ${named}; use ${SCRAM} or ${X509}`;
    throw mongoError("MechanismUnavailable", message);
  }
}

function step(text: string, isDone: boolean): Reply {
  return { conversationId: CONVERSATION, done: isDone, payload: encodeUtf8(text) };
}

/** Empty, which SCRAM refuses, unless the payload is short binary data in UTF-8. */
function textOf(payload: DocumentValue | undefined): string {
  const bytes = payload === undefined ? undefined : toPlain(payload);
  const isText = bytes instanceof Uint8Array && bytes.length <= PAYLOAD_BYTES_MAX && isUtf8(bytes);
  return isText ? decodeUtf8(bytes) : "";
}

function refuse(error: unknown): never {
  throw isKvsError(error, "UNAUTHENTICATED", "PROTOCOL_HANDSHAKE") ? failed(error) : error;
}

/** Applications look for MongoDB's first words. */
function failed(error: KvsError): KvsError {
  const text = `Authentication failed: ${withoutCode(error)}`;
  return mongoError(error.retryable ? "NotPrimaryOrSecondary" : "AuthenticationFailed", text);
}
