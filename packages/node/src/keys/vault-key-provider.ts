/**
 * HashiCorp Vault's transit engine, by two requests of its HTTP API:
 *
 *   POST /v1/MOUNT/encrypt/KEY   { plaintext, associated_data, context }   → { data: { ciphertext } }
 *   POST /v1/MOUNT/decrypt/KEY   { ciphertext, associated_data, context }  → { data: { plaintext } }
 *
 * `associated_data` binds the ciphertext to its place. `context` has the same bytes: derived keys need it, and others
 * ignore it. The words of its errors are those of Vault 2.0, recorded in test/recorded/vault.json.
 */
import {
  type HttpResponse,
  type KeyProvider,
  type KvsError,
  type WrappedKey,
  isKvsError,
} from "@kvs/env";
import { readFile, stat } from "node:fs/promises";
import { httpRequest } from "../network/http-client.ts";
import {
  KEY_TIMEOUT_MS,
  type ServiceContext,
  badSource,
  keyError,
  quoted,
  serviceAddress,
  serviceKeyProvider,
  strangeAnswer,
} from "./key-service.ts";
import { setTimeout } from "../real-timers.ts";

/** A key in HashiCorp Vault's transit secrets engine. */
export interface VaultKeySource {
  readonly type: "vault";
  /**
   * The address of Vault, as `https://host:port`. `http:` is allowed only for the local machine.
   */
  readonly address: string;
  /** The name of the key, up to 48 characters. */
  readonly key: string;
  /** Where the engine is mounted. Default: `transit`. */
  readonly mount?: string;
  /** The Vault namespace, if any. */
  readonly namespace?: string;
  /**
   * A file with the PEM certificates against which Vault's certificate is verified. Default: the
   * system's certificate authorities.
   */
  readonly authority?: string;
  /** A file with the token, read for every request. Give this or `tokenVariable`. */
  readonly tokenFile?: string;
  /** An environment variable with the token. */
  readonly tokenVariable?: string;
  /** The timeout for one request. Default: 10,000. */
  readonly timeoutMs?: number;
}

/** An answer has a few hundred bytes. */
const ANSWER_BYTES_MAX: number = 64 << 10;
/** All authorities of a system take a fifth of this. */
const FILE_BYTES_MAX: number = 1 << 20;
/** How long a file may be missing or empty while it is replaced. */
const RENEWAL_MS = 250;
/** With `vault:` and a version, it fits the 64 characters of a master key's name. */
const KEY_PATTERN = /^\w[\w.-]{0,47}$/;
const PATH_PATTERN = /^\w[\w.-]*(?:\/\w[\w.-]*)*\/?$/;

/** @throws {KvsError} `KEY_UNAVAILABLE`, not retryable, if the source is described wrongly. */
export function vaultKeyProvider(source: VaultKeySource): KeyProvider {
  const { key, mount = "transit", namespace } = source;
  const address = serviceAddress("the Vault address", source.address);
  if (!KEY_PATTERN.test(key)) {
    throw badSource("the Vault key name must consist of 1 to 48 letters, digits, dots or hyphens");
  }
  if (!PATH_PATTERN.test(mount) || (namespace !== undefined && !PATH_PATTERN.test(namespace))) {
    throw badSource("the Vault mount and namespace must be paths such as team/transit");
  }
  if ((source.tokenFile === undefined) === (source.tokenVariable === undefined)) {
    throw badSource(
      "the Vault key source must specify either a token file or a token variable, but not both",
    );
  }
  const base = `${address}/v1/${mount.replace(/\/$/, "")}`;
  const name = `Vault at ${address} (key ${key})`;
  const prefix = `vault:${key}:`;
  return serviceKeyProvider({
    name,
    prefix,
    async encrypt(dataKey, context): Promise<WrappedKey> {
      const body = { plaintext: Buffer.from(dataKey).toString("base64"), ...bound(context) };
      const { ciphertext } = await post({ source, name }, `${base}/encrypt/${key}`, body);
      const version = /^vault:(v\d+):[!-~]+$/.exec(String(ciphertext))?.[1];
      if (version === undefined) throw strangeAnswer(name);
      const bytes = new TextEncoder().encode(String(ciphertext));
      return { masterKeyName: `${prefix}${version}`, bytes };
    },
    async decrypt({ bytes }, context): Promise<Uint8Array> {
      const body = { ciphertext: new TextDecoder().decode(bytes), ...bound(context) };
      const { plaintext } = await post({ source, name }, `${base}/decrypt/${key}`, body);
      if (typeof plaintext !== "string") throw strangeAnswer(name);
      return new Uint8Array(Buffer.from(plaintext, "base64"));
    },
  });
}

interface Vault {
  readonly source: VaultKeySource;
  readonly name: string;
}

function bound(pairs: ServiceContext): Record<string, string> {
  const text = Buffer.from(JSON.stringify(pairs)).toString("base64");
  return { associated_data: text, context: text };
}

/** Returns the member `data` of the answer. */
async function post(
  vault: Vault,
  url: string,
  body: Record<string, string>,
): Promise<Record<string, unknown>> {
  const { namespace, authority, timeoutMs = KEY_TIMEOUT_MS } = vault.source;
  const token = await readToken(vault);
  const headers = new Map([
    ["content-type", "application/json"],
    ["x-vault-request", "true"], // Vault's agent and proxy can be told to demand it
    ["x-vault-token", token],
  ]);
  if (namespace !== undefined) headers.set("x-vault-namespace", namespace);
  const tls = authority === undefined ? {} : { authority: await readText(vault, authority) };
  let response: HttpResponse;
  try {
    const bytes = new TextEncoder().encode(JSON.stringify(body));
    const limits = { timeoutMs, maxBodyBytes: ANSWER_BYTES_MAX };
    response = await httpRequest(url, { method: "POST", headers, body: bytes, tls, ...limits });
  } catch (error) {
    if (!isKvsError(error)) throw error;
    throw unreached(vault, error);
  }
  const { data, errors } = parseAnswer(response);
  if (response.status === 200) return typeof data === "object" ? { ...data } : {};
  let words = Array.isArray(errors) ? errors.filter((each) => typeof each === "string").join() : "";
  // A proxy may repeat the request in its complaint.
  for (const secret of [token, body["plaintext"] ?? token]) words = words.replaceAll(secret, "...");
  throw refusal(vault, response.status, quoted(words));
}

function parseAnswer({ body }: HttpResponse): { data?: unknown; errors?: unknown } {
  try {
    return { ...(JSON.parse(new TextDecoder().decode(body)) as object) };
  } catch {
    return {}; // the page of a proxy, say
  }
}

async function readToken(vault: Vault): Promise<string> {
  const { tokenFile, tokenVariable = "" } = vault.source;
  const text =
    tokenFile === undefined ? process.env[tokenVariable] : await readText(vault, tokenFile);
  const token = text?.trim() ?? "";
  if (/^[!-~]{1,4096}$/.test(token)) return token;
  const place = tokenFile === undefined ? `the variable ${tokenVariable}` : `the file ${tokenFile}`;
  throw keyError(
    "KEY_UNAVAILABLE",
    vault.name,
    `requires a token, but ${place} does not contain one`,
  );
}

/** An agent that renews a file may remove or empty it first, so such a file is read once more. */
async function readText(vault: Vault, path: string): Promise<string> {
  const text = await readOnce(vault, path).catch(() => "");
  if (text !== "") return text;
  await new Promise((resolve) => void setTimeout(resolve, RENEWAL_MS));
  return readOnce(vault, path);
}

/** Looks first, because reading a pipe or a device may never end. */
async function readOnce({ name }: Vault, path: string): Promise<string> {
  let reason = "not a regular file, or too large";
  try {
    const found = await stat(path);
    if (found.isFile() && found.size <= FILE_BYTES_MAX) return await readFile(path, "utf8");
  } catch (error) {
    reason = (error as NodeJS.ErrnoException).code ?? "unknown";
  }
  throw keyError("KEY_UNAVAILABLE", name, `needs ${path}, which cannot be read (${reason})`, {
    path,
  });
}

function unreached({ name, source }: Vault, error: KvsError): KvsError {
  if (error.code === "NET_TOO_LARGE" || error.code === "NET_REJECTED") return strangeAnswer(name);
  const reason = quoted((error.cause as NodeJS.ErrnoException | undefined)?.code ?? error.code);
  let what = `cannot be reached (${reason}); check its address, and that it is running`;
  if (error.code === "NET_TIMEOUT") {
    what = `did not respond within ${source.timeoutMs ?? KEY_TIMEOUT_MS} ms; try again`;
  } else if (error.code === "NET_TLS") {
    what = `is not trusted (${reason}); check its address, and specify the CA that signed its certificate`;
  }
  return keyError("KEY_UNAVAILABLE", name, what, { reason });
}

function refusal({ name }: Vault, status: number, words: string): KvsError {
  const said = words === "" ? `(status ${status})` : `(status ${status}: ${words})`;
  const details = { status };
  if (status === 400 && /key not found|too old|too new/.test(words)) {
    const what =
      `does not have the key or key version that protects the data ${said}; ` +
      "check the mount, or lower min_decryption_version";
    return keyError("KEY_UNKNOWN_MASTER", name, what, details);
  }
  if (status === 400 && /authentication failed|invalid ciphertext/.test(words)) {
    const what = `did not encrypt this store's data key ${said}; check the address, namespace and mount`;
    return keyError("KEY_REFUSED", name, what, details);
  }
  return keyError(
    "KEY_UNAVAILABLE",
    name,
    `rejected the request ${said}; ${adviceFor(status, words)}`,
    details,
  );
}

function adviceFor(status: number, words: string): string {
  if (words.includes("sealed")) return "unseal Vault";
  if (status === 403)
    return "renew the token, or allow encrypt and decrypt with this key in its policy";
  if (status === 404) return "check the mount and namespace";
  if (status >= 300 && status < 400)
    return "this is a Vault standby node, so use the address of the active node";
  if (words.includes("non-AEAD")) return "use a key of the type aes256-gcm96";
  return status >= 429 ? "try again" : "check the address and the key";
}
