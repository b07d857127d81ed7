import {
  type ErrorDetails,
  KEY_BYTES,
  type KeyContext,
  type KeyProvider,
  type KeyProviderErrorCode,
  KvsError,
  type WrappedKey,
  assert,
} from "@kvs/env/internal";
import { timingSafeEqual } from "node:crypto";

/** How long a command or one request to a service may take, unless its source says otherwise. */
export const KEY_TIMEOUT_MS = 10_000;
/** What a key ring has room for. */
const WRAPPED_BYTES_MAX = 1024;
const MASTER_NAME_PATTERN = /^[!-~]{1,64}$/;
/** Of a service's own words in a message. */
const QUOTED_MAX = 400;

/** What a wrapped key is bound to, in a fixed order. Services write these pairs into their audit logs. */
export type ServiceContext = Readonly<Record<string, string>>;

/** A service that encrypts with a master key which never leaves it. */
export interface KeyService {
  readonly name: string;
  /** What the names of its master keys begin with. It has a colon, which names in key files cannot have. */
  readonly prefix: string;
  encrypt(dataKey: Uint8Array, context: ServiceContext): Promise<WrappedKey>;
  decrypt(wrapped: WrappedKey, context: ServiceContext): Promise<Uint8Array>;
}

/**
 * Wraps data keys by a service, each bound to its store and number.
 *
 * A wrapped key is opened once before it is returned. Otherwise credentials that may encrypt but not decrypt would
 * write a key ring that the next start cannot open.
 */
export function serviceKeyProvider(service: KeyService): KeyProvider {
  const { name } = service;
  async function unwrap(wrapped: WrappedKey, context?: KeyContext): Promise<Uint8Array> {
    if (!wrapped.masterKeyName.startsWith(service.prefix)) throw otherMaster(name, wrapped);
    const dataKey = await service.decrypt(wrapped, pairsOf(context));
    if (dataKey.length !== KEY_BYTES) throw strangeAnswer(name);
    return dataKey;
  }
  return {
    name,
    unwrap,
    async wrap(dataKey: Uint8Array, context?: KeyContext): Promise<WrappedKey> {
      assert(dataKey.length === KEY_BYTES, "a data key has 32 bytes");
      const wrapped = await service.encrypt(dataKey, pairsOf(context));
      const { bytes, masterKeyName } = wrapped;
      const fits = bytes.length > 0 && bytes.length <= WRAPPED_BYTES_MAX;
      if (!fits || !MASTER_NAME_PATTERN.test(masterKeyName)) throw strangeAnswer(name);
      const opened = await unwrap(wrapped, context);
      const isSame = timingSafeEqual(opened, dataKey);
      opened.fill(0);
      if (!isSame) throw strangeAnswer(name);
      return wrapped;
    },
  };
}

/** Stored keys depend on these names and their order: docs/formats/key-ring.md. */
function pairsOf(context: KeyContext | undefined): ServiceContext {
  const purpose = { "kvs:purpose": "data key" };
  if (context === undefined) return purpose;
  return { ...purpose, "kvs:store": context.storeId, "kvs:key": String(context.keyId) };
}

/**
 * An error of a provider. It has no `cause`: errors of libraries may hold requests, and those hold credentials.
 *
 * @param what Continues the sentence that `source` begins.
 */
export function keyError(
  code: KeyProviderErrorCode,
  source: string,
  what: string,
  details: ErrorDetails = {},
): KvsError<KeyProviderErrorCode> {
  const retryable = code === "KEY_UNAVAILABLE";
  return new KvsError(code, `${source} ${what}`, { outcome: "none", retryable, details });
}

/** A source that is described wrongly. Trying again does not help. */
export function badSource(what: string): KvsError<KeyProviderErrorCode> {
  return new KvsError("KEY_UNAVAILABLE", what, { outcome: "none" });
}

/** The data key was wrapped by a master key that is elsewhere. */
function otherMaster(source: string, wrapped: WrappedKey): KvsError<KeyProviderErrorCode> {
  const name = quoted(wrapped.masterKeyName);
  const what =
    `does not have the master key ${name} that protects the data; ` +
    "set that key's source as the other key source (storage.encryption.other_key_source)";
  return keyError("KEY_UNKNOWN_MASTER", source, what, { name });
}

export function strangeAnswer(source: string): KvsError<KeyProviderErrorCode> {
  const what = "returned an unexpected response; check its address";
  return keyError("KEY_UNAVAILABLE", source, what);
}

/** Words from outside, as one short line of printable ASCII. */
export function quoted(text: string): string {
  return text
    .replaceAll(/[^!-~]+/g, " ")
    .trim()
    .slice(0, QUOTED_MAX);
}

/**
 * The address of a service, without a slash at its end. Data keys and credentials travel there, so plain HTTP is for
 * this machine only. The message never shows the text, which may hold a password.
 */
export function serviceAddress(member: string, text: string): string {
  const url = URL.parse(text);
  const isNear = /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/.test(url?.hostname ?? "");
  const isSafe = url?.protocol === "https:" || (url?.protocol === "http:" && isNear);
  if (url === null || !isSafe || `${url.username}${url.password}${url.search}${url.hash}` !== "") {
    throw badSource(
      `${member} must have the form https://host:port (or http:// for this machine), without a password or query string`,
    );
  }
  return url.href.replace(/\/+$/, "");
}
