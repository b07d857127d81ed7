import { writeFile } from "node:fs/promises";
import { json } from "node:stream/consumers";
import { expect, test, vi } from "vitest";
import { keyProvider } from "../../src/index.ts";
import { findLibrary, findProgram } from "../../../../tools/toolchain/rigs.config.ts";
import { testAwsKeys } from "./aws-key-cases.ts";
import { serveHttp, startMoto } from "./key-services.ts";

const MOTO = findProgram("moto_server");
const SDK_DIR = process.env["AWS_SDK_DIR"] ?? findLibrary("@aws-sdk/client-kms", "3");

testAwsKeys(
  async () => SDK_DIR,
  () => startMoto(MOTO),
);

test("credentials that are renewed in their file sign the next call", async () => {
  vi.stubEnv("AWS_ACCESS_KEY_ID", undefined);
  const signers: (string | undefined)[] = [];
  const endpoint = await serveHttp((request, response) => {
    signers.push(/Credential=(\w+)/.exec(request.headers.authorization!)?.[1]);
    void json(request).then((body) => {
      const { Plaintext, CiphertextBlob } = body as Record<string, string>;
      const KeyId = "arn:aws:kms:eu-west-1:1:key/k";
      response.end(JSON.stringify({ KeyId, CiphertextBlob: Plaintext, Plaintext: CiphertextBlob }));
    });
  });
  const place = { region: "eu-west-1", endpoint, sdkDir: SDK_DIR };
  const provider = keyProvider({ type: "aws-kms", key: "k", ...place });

  for (const id of ["FIRST", "SECOND"]) {
    const text = `[default]\naws_access_key_id=${id}\naws_secret_access_key=dummy\n`;
    await writeFile(process.env["AWS_SHARED_CREDENTIALS_FILE"]!, text);
    await provider.wrap(new Uint8Array(32));
  }

  expect([...new Set(signers)]).toEqual(["FIRST", "SECOND"]);
});
