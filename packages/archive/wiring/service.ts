import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { type Readable, addAbortSignal } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { type Outcome } from "@kvs/env";
import { type ListedObject, type TargetErrorCode, targetError } from "../src/object-store.ts";
import { type CloudTarget } from "./target-url.ts";

/**
 * The bare requests of one kind of target. They throw the errors of their SDK or of the system.
 * `ServiceStore` adds all that the kinds have in common.
 */
export interface Service {
  /** True if the service might ignore the condition of `put`, so that this has to be tried. */
  readonly mayOverwrite: boolean;
  /** As in `ObjectStore`. */
  readonly isLocal?: boolean;
  /** Stores the object unless its name is taken. */
  put(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<void>;
  get(name: string, signal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined>;
  /** Each step makes one request. The pages may hold names up to `after` and names of other programs. */
  pages(
    prefix: string,
    after: string,
    signal: AbortSignal,
  ): AsyncGenerator<readonly ListedObject[], void, undefined>;
  remove(name: string, signal: AbortSignal): Promise<void>;
  explain(error: Error): Failure | ObjectFailure;
  /** As `ObjectStore.assumeUsed`. */
  assumeUsed?(): void;
  close(): void;
}

/** Why a request failed. It never quotes an error's message, which may repeat the signed request or a token. */
export interface Failure {
  readonly code: TargetErrorCode;
  /** Continues the sentence "the backup target URL …". */
  readonly what: string;
  /** Of a request that would have changed something. */
  readonly outcome: Outcome;
}

/** The service refuses one object, because it lies in an archive tier or is immutable. */
export interface ObjectFailure {
  readonly state: "archived" | "locked";
  /** The service's code. */
  readonly reason: string;
}

/** For a service that cannot make an upload depend on its name being free. */
export const NEEDS_CONDITIONS: string =
  "use a service with conditional uploads, such as AWS S3, Azure, R2, or a recent version of MinIO or SeaweedFS; " +
  "Google Cloud Storage and Backblaze B2 are not supported";

/** The service has answered, and has not done what was asked. */
export function refusal(code: TargetErrorCode, what = ""): Failure {
  return { code, what, outcome: "none" };
}

/** Explains an HTTP status that has no special meaning for the service. */
export function statusFailure(status: number, reason: string): Failure {
  const answer = `HTTP ${status}, ${reason}`;
  if (status === 507) return refusal("TARGET_FULL", `is full (${answer}); free some space`);
  if (status === 501) {
    return refusal(
      "TARGET_UNSUPPORTED",
      `does not support an operation that backups require (${answer}); ${NEEDS_CONDITIONS}`,
    );
  }
  const isBusy = status >= 500 || [408, 409, 429].includes(status);
  const what = isBusy
    ? `is busy or reported a server error (${answer}); check the service`
    : `returned an unexpected response (${answer}); check the endpoint`;
  return { code: "TARGET_UNREACHABLE", what, outcome: "unknown" };
}

/** Explains a request that got no answer. */
export function networkFailure(error: NodeJS.ErrnoException): Failure {
  const reason = wordOf(error.code ?? error.name);
  if (/CERT|SELF_SIGNED|UNABLE_TO_VERIFY/.test(reason)) {
    const advice = "check the endpoint, or add its CA certificate with NODE_EXTRA_CA_CERTS";
    return refusal(
      "TARGET_UNREACHABLE",
      `has a certificate that is not trusted (${reason}); ${advice}`,
    );
  }
  const advice = /^EPROTO$|^ERR_SSL/.test(reason)
    ? "check whether the endpoint needs http:// or https://"
    : "check the endpoint and the network";
  const wasNotSent = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN"].includes(reason);
  const what = `cannot be reached (${reason}); ${advice}`;
  return { code: "TARGET_UNREACHABLE", what, outcome: wasNotSent ? "none" : "unknown" };
}

/** The code of an error, if it looks like one. A service can send any text in its place. */
export function wordOf(code: unknown): string {
  return typeof code === "string" && /^[a-z][a-z_\d]{1,63}$/i.test(code) ? code : "no code";
}

/** Hashing this much takes about a millisecond. */
const HASHED_BYTES_PER_TURN = 512 * 1024;

/** Hashes an upload in short turns. An SDK would do it in one, while the database's callers wait. */
export async function digestOf(algorithm: "md5" | "sha256", bytes: Uint8Array): Promise<Buffer> {
  const hash = createHash(algorithm);
  for (let offset = 0; offset < bytes.length; offset += HASHED_BYTES_PER_TURN) {
    if (offset > 0) await setImmediate();
    hash.update(bytes.subarray(offset, offset + HASHED_BYTES_PER_TURN));
  }
  return hash.digest();
}

/** The body of an answer, as plain arrays: `slice` of a `Buffer` would not copy. The signal ends a body that stalls. */
export async function* chunksOf(
  body: Readable,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const chunk of addAbortSignal(signal, body) as AsyncIterable<Buffer>) {
    yield new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
  }
}

/**
 * Loads a maker's SDK. They are several times as large as KVS, so it does not depend on them, and bundlers must not see them.
 *
 * @throws {KvsError} `TARGET_INVALID`, with the command that installs it.
 */
export function loadSdk(name: string, { url, parameters }: CloudTarget): unknown {
  const sdkDir = parameters.get("sdk_dir");
  // A bundle in CommonJS has no URL.
  const own = sdkDir === undefined ? (import.meta.url as string | undefined) : undefined;
  const from = own ?? resolve(sdkDir ?? ".", "package.json");
  try {
    return createRequire(from)(name);
  } catch (error) {
    const reason = wordOf((error as NodeJS.ErrnoException).code);
    const where = sdkDir === undefined ? "where kvsdb is installed" : `in ${sdkDir}`;
    const what = `requires a package that cannot be loaded (${reason}); run this ${where}: npm install ${name}`;
    throw targetError("TARGET_INVALID", url, what, "none");
  }
}

/** The value of an environment variable. An empty one counts as not set. */
export function variable(name: string): string | undefined {
  return process.env[name] === "" ? undefined : process.env[name];
}
