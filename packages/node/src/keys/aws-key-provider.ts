/**
 * AWS KMS, by `Encrypt` and `Decrypt` of the official SDK, which also finds the credentials. The SDK is twenty-four
 * packages that few users need, so KVS does not depend on it: it is loaded at the first call.
 */
import { type KeyProvider, type KvsError, type WrappedKey, isKvsError } from "@kvs/env";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import {
  KEY_TIMEOUT_MS,
  badSource,
  keyError,
  quoted,
  serviceAddress,
  serviceKeyProvider,
  strangeAnswer,
} from "./key-service.ts";

/** A symmetric key of AWS KMS. It needs the package `@aws-sdk/client-kms`. */
export interface AwsKeySource {
  readonly type: "aws-kms";
  /** The key's id or ARN, or `alias/NAME`. */
  readonly key: string;
  /** The AWS region. Default: the region in the key's ARN, or else the one that the SDK finds. */
  readonly region?: string;
  /** The endpoint of the service. Default: the region's endpoint. */
  readonly endpoint?: string;
  /** The folder in which the SDK is installed. By default, it must be installed next to KVS. */
  readonly sdkDir?: string;
  /**
   * The timeout for one call, including the SDK's retries and its search for credentials. Default:
   * 10,000.
   */
  readonly timeoutMs?: number;
}

const SDK = "@aws-sdk/client-kms";
const PREFIX = "aws-kms:";

/** What is used of the SDK. */
interface Sdk {
  readonly KMSClient: new (config: object) => {
    send(command: object, options: { abortSignal: AbortSignal }): Promise<Answer>;
    destroy(): void;
  };
  readonly EncryptCommand: new (input: object) => object;
  readonly DecryptCommand: new (input: object) => object;
}

interface Answer {
  readonly KeyId?: string;
  readonly CiphertextBlob?: Uint8Array;
  readonly Plaintext?: Uint8Array;
}

/** @throws {KvsError} `KEY_UNAVAILABLE`, not retryable, if the source is described wrongly. */
export function awsKeyProvider(source: AwsKeySource): KeyProvider {
  const { key: KeyId, endpoint, sdkDir, timeoutMs = KEY_TIMEOUT_MS } = source;
  if (!/^[\w:/-]{1,2048}$/.test(KeyId)) {
    throw badSource("the AWS KMS key must be a key id, an ARN, or alias/NAME");
  }
  const region = source.region ?? /^arn:[^:]+:kms:([^:]+):/.exec(KeyId)?.[1];
  const config = {
    ...(region !== undefined && { region }),
    ...(endpoint !== undefined && { endpoint: serviceAddress("the KMS endpoint", endpoint) }),
    // The SDK otherwise reads a credentials file once in the life of the process, and misses renewed keys.
    ignoreCache: true,
  };
  const name = `AWS KMS (key ${KeyId})`;
  const kms = { name, config, sdkDir, timeoutMs };
  return serviceKeyProvider({
    name,
    prefix: PREFIX,
    async encrypt(Plaintext, EncryptionContext): Promise<WrappedKey> {
      const answer = await call(kms, "EncryptCommand", { KeyId, Plaintext, EncryptionContext });
      const id = /:key\/([\w-]+)$/.exec(answer.KeyId ?? "")?.[1];
      if (id === undefined || answer.CiphertextBlob === undefined) throw strangeAnswer(name);
      return { masterKeyName: `${PREFIX}${id}`, bytes: new Uint8Array(answer.CiphertextBlob) };
    },
    async decrypt({ bytes: CiphertextBlob }, EncryptionContext): Promise<Uint8Array> {
      // Without `KeyId`, KMS would use the key that the stored bytes name, which may be of another account.
      const input = { KeyId, CiphertextBlob, EncryptionContext };
      const { Plaintext } = await call(kms, "DecryptCommand", input);
      if (Plaintext === undefined) throw strangeAnswer(name);
      const dataKey = new Uint8Array(Plaintext);
      Plaintext.fill(0);
      return dataKey;
    },
  });
}

interface Kms {
  readonly name: string;
  readonly config: object;
  readonly sdkDir: string | undefined;
  readonly timeoutMs: number;
}

/** Each call has a client of its own: calls are rare, and a provider has no end at which to close sockets. */
async function call(
  kms: Kms,
  command: "EncryptCommand" | "DecryptCommand",
  input: object,
): Promise<Answer> {
  const { name, config, timeoutMs } = kms;
  const sdk = loadSdk(kms);
  const patience = new AbortController();
  // The SDK's search for credentials does not look at the signal.
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    const what = `did not respond within ${timeoutMs} ms; check the network and the credentials`;
    late.reject(keyError("KEY_UNAVAILABLE", name, what));
    patience.abort();
  }, timeoutMs);
  let client: InstanceType<Sdk["KMSClient"]> | undefined;
  try {
    client = new sdk.KMSClient(config);
    const answer = client.send(new sdk[command](input), { abortSignal: patience.signal });
    return await Promise.race([answer, late.promise]);
  } catch (error) {
    throw isKvsError(error) ? error : explain(name, error as NodeJS.ErrnoException);
  } finally {
    clearTimeout(timer);
    client?.destroy();
  }
}

function loadSdk({ name, sdkDir }: Kms): Sdk {
  // A bundle in CommonJS has no URL.
  const own = sdkDir === undefined ? (import.meta.url as string | undefined) : undefined;
  const from = own ?? resolve(sdkDir ?? ".", "package.json");
  try {
    return createRequire(from)(SDK) as Sdk;
  } catch (error) {
    const { code = "unknown" } = error as NodeJS.ErrnoException;
    const where = sdkDir === undefined ? "where kvsdb is installed" : `in ${sdkDir}`;
    const what = `requires the AWS SDK, which cannot be loaded (${code}); run this ${where}: npm install ${SDK}`;
    throw keyError("KEY_UNAVAILABLE", name, what);
  }
}

/** Errors whose messages name keys and roles only. Others may repeat the signed request, with its session token. */
const ADVICE: ReadonlyMap<string, string> = new Map([
  ["AccessDeniedException", "allow kms:Encrypt and kms:Decrypt with the key"],
  ["DisabledException", "enable the key"],
  ["KMSInvalidStateException", "enable the key, or cancel its deletion"],
  ["NotFoundException", "check the key and the region"],
  ["InvalidKeyUsageException", "use a symmetric key for encryption"],
  ["ThrottlingException", "try again"],
]);

function explain(name: string, error: NodeJS.ErrnoException): KvsError {
  const reason = quoted(error.name === "Error" ? (error.code ?? error.name) : error.name);
  const details = { reason };
  if (reason === "IncorrectKeyException") {
    const what =
      `is not the key that protects the data (${reason}); find the right key with "kvsctl encryption-key list", ` +
      "and set it as the other key source (storage.encryption.other_key_source)";
    return keyError("KEY_UNKNOWN_MASTER", name, what, details);
  }
  if (reason === "InvalidCiphertextException") {
    const what = `did not encrypt this store's data key (${reason}); check the key and the region`;
    return keyError("KEY_REFUSED", name, what, details);
  }
  const advice = ADVICE.get(reason);
  let what = `cannot be used (${reason}); check the endpoint, the region, the credentials and this machine's clock`;
  if (advice !== undefined)
    what = `rejected the request (${reason}: ${quoted(error.message)}); ${advice}`;
  else if (reason === "CredentialsProviderError") {
    what =
      "requires credentials, but the AWS SDK found none; give the process an IAM role, or set AWS_PROFILE";
  } else if (error.message.includes("Region is missing"))
    what = 'requires a region; set "region" in the key source';
  return keyError("KEY_UNAVAILABLE", name, what, details);
}
