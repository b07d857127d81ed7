import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { testAwsKeys } from "./aws-key-cases.ts";
import { tempFolder } from "../temp-folder.ts";

/** Stands in for the SDK: it sends the same JSON, unsigned and once. */
const STAND_IN = `
const isBlob = (name) => name === "Plaintext" || name === "CiphertextBlob";
const toText = (name, value) => (isBlob(name) ? Buffer.from(value).toString("base64") : value);
const toBytes = (name, value) => (isBlob(name) ? Buffer.from(value, "base64") : value);
for (const name of ["Encrypt", "Decrypt"]) {
  exports[name + "Command"] = function (input) { return { name, input }; };
}
exports.KMSClient = function ({ endpoint }) {
  async function send({ name, input }, { abortSignal: signal }) {
    const [headers, body] = [{ "x-amz-target": "TrentService." + name }, JSON.stringify(input, toText)];
    const response = await fetch(endpoint, { method: "POST", headers, body, signal }).catch((error) => {
      throw error.cause ?? error;
    });
    const answer = JSON.parse(await response.text(), toBytes);
    if (response.ok) return answer;
    throw Object.assign(new Error(answer.message ?? ""), { name: answer.__type });
  }
  return { send, destroy() {} };
};`;

async function standIn(): Promise<string> {
  const folder = await tempFolder();
  const library = join(folder, "node_modules", "@aws-sdk", "client-kms");
  await mkdir(library, { recursive: true });
  await writeFile(join(library, "index.js"), STAND_IN);
  return folder;
}

testAwsKeys(standIn, async () => undefined);
