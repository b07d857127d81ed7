import { join } from "node:path";
import { text } from "node:stream/consumers";
import { inspect } from "node:util";
import { type KeyProvider } from "@kvs/env";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { type AwsKeySource } from "../../src/keys/aws-key-provider.ts";
import { keyProvider } from "../../src/index.ts";
import { closedAddress, recorder, serveHttp } from "./key-services.ts";
import { tempFolder } from "../temp-folder.ts";

const DATA_KEY = Uint8Array.from({ length: 32 }, (_, at) => at);
const CONTEXT = { storeId: "0102030405060708", keyId: 1 };
const SESSION_TOKEN = "session-token-of-the-test";

function kms(endpoint: string, sdkDir: string, more: Partial<AwsKeySource> = {}): KeyProvider {
  const place = { region: "eu-west-1", endpoint, sdkDir };
  return keyProvider({ type: "aws-kms", key: "alias/kvs", ...place, ...more });
}

async function failureOf(call: Promise<unknown>): Promise<string> {
  const error: unknown = await call.then(undefined, (thrown: unknown) => thrown);
  expect(inspect(error, { depth: 9 })).not.toMatch(/of-the-test|AAECAwQF/);
  return (error as Error).message;
}

/** The life of a key. Returns the failures that were met. */
async function liveThrough(endpoint: string, sdkDir: string): Promise<string[]> {
  const ask = async (operation: string, input: object): Promise<string> => {
    const headers = {
      "x-amz-target": `TrentService.${operation}`,
      "content-type": "application/x-amz-json-1.1",
      // moto checks no signature, and takes service and region from here.
      authorization: "AWS4-HMAC-SHA256 Credential=testing/20260101/eu-west-1/kms/aws4_request",
    };
    return (await fetch(endpoint, { method: "POST", headers, body: JSON.stringify(input) })).text();
  };
  const provider = kms(endpoint, sdkDir);
  const met = [await failureOf(provider.wrap(DATA_KEY, CONTEXT))];
  const KeyId = /"KeyId": "([^"]+)"/.exec(await ask("CreateKey", {}))![1]!;
  await ask("CreateAlias", { AliasName: "alias/kvs", TargetKeyId: KeyId });
  const wrapped = await provider.wrap(DATA_KEY, CONTEXT);
  await ask("RotateKeyOnDemand", { KeyId });
  expect(wrapped.masterKeyName).toBe(`aws-kms:${KeyId}`);
  expect(await provider.unwrap(wrapped, CONTEXT)).toEqual(DATA_KEY);
  met.push(await failureOf(provider.unwrap(wrapped, { ...CONTEXT, keyId: 2 })));
  met.push(await failureOf(provider.unwrap(wrapped, { ...CONTEXT, storeId: "0".repeat(16) })));
  return [...met, await failureOf(provider.unwrap({ ...wrapped, masterKeyName: "main" }, CONTEXT))];
}

const LIFE = [
  /^KEY_UNAVAILABLE: AWS KMS \(key alias\/kvs\) rejected the request \(NotFoundException: .*check the key/,
  /^KEY_REFUSED: .*did not encrypt this store's data key/,
  /^KEY_REFUSED: .*did not encrypt this store's data key/,
  /^KEY_UNKNOWN_MASTER: .*does not have the master key main/,
].map((pattern): unknown => expect.stringMatching(pattern));

/**
 * The tests of the provider, with the real SDK or with its stand-in.
 *
 * @param startService Returns the address of moto, or `undefined` for its recorded answers.
 */
export function testAwsKeys(
  findSdk: () => Promise<string>,
  startService: () => Promise<string | undefined>,
): void {
  /** The SDK finds these credentials, and has no other place to look. */
  beforeEach(async () => {
    const absent = join(await tempFolder(), "absent");
    for (const name of Object.keys(process.env)) {
      if (name.startsWith("AWS_")) vi.stubEnv(name, undefined);
    }
    vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
    vi.stubEnv("AWS_CONFIG_FILE", absent);
    vi.stubEnv("AWS_SHARED_CREDENTIALS_FILE", absent);
    vi.stubEnv("AWS_ACCESS_KEY_ID", "testing");
    vi.stubEnv("AWS_SECRET_ACCESS_KEY", "secret-of-the-test");
    vi.stubEnv("AWS_SESSION_TOKEN", SESSION_TOKEN);
  });

  afterEach(() => void vi.unstubAllEnvs());

  test("a key is used and rotated", async () => {
    const endpoint = await recorder("moto", await startService());

    expect(await liveThrough(endpoint, await findSdk())).toEqual(LIFE);
  });

  // moto gives none of these. Their names are those of the SDK's list of errors for Decrypt.
  test.each([
    ["IncorrectKeyException", "other", /^KEY_UNKNOWN_MASTER: .*set it as the other key source/],
    ["DisabledException", "it is\ndisabled", /^KEY_UNAVAILABLE: .*: it is disabled\); enable/],
    [
      "InvalidSignatureException",
      SESSION_TOKEN,
      /\(InvalidSignatureException\); check the endpoint/,
    ],
  ])("%s is explained, and the request names the key", async (type, message, wanted) => {
    let request = "";
    const endpoint = await serveHttp((incoming, response) => {
      void text(incoming).then((body) => {
        request = body;
        response.writeHead(400).end(JSON.stringify({ __type: type, message }));
      });
    });
    const provider = kms(endpoint, await findSdk());

    const wrapped = { masterKeyName: "aws-kms:1", bytes: Uint8Array.of(1) };
    expect(await failureOf(provider.unwrap(wrapped))).toMatch(wanted);
    expect(JSON.parse(request)).toMatchObject({ KeyId: "alias/kvs" });
  });

  test("a service that is down or silent is named as such", async () => {
    const sdkDir = await findSdk();
    const down = kms(await closedAddress(), sdkDir).wrap(DATA_KEY);
    expect(await failureOf(down)).toContain("cannot be used (ECONNREFUSED)");

    const silent = kms(await serveHttp(() => undefined), sdkDir, { timeoutMs: 20 }).wrap(DATA_KEY);
    expect(await failureOf(silent)).toContain("did not respond within 20 ms");
  });

  test("without the SDK, the message says what to install", async () => {
    const provider = kms(await closedAddress(), await tempFolder());

    expect(await failureOf(provider.wrap(DATA_KEY))).toMatch(/npm install @aws-sdk\/client-kms$/);
  });
}
