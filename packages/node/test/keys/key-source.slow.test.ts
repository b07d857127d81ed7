import { afterEach, expect, test, vi } from "vitest";
import { type KeySource, keyProvider } from "../../src/index.ts";
import { newMasterKeyLine } from "../../src/keys/master-key-provider.ts";
import { parseKeySource } from "../../src/keys/key-source.ts";

const DATA_KEY = Uint8Array.from({ length: 32 }, (_, at) => at);
const VAULT = "vault address=https://vault.test key=kvs";

afterEach(() => void vi.unstubAllEnvs());

/** A source with a fresh master key; without a name, one that cannot be read. */
function variable(name: string, keyName?: string): KeySource {
  vi.stubEnv(name, keyName === undefined ? undefined : newMasterKeyLine(keyName));
  return { type: "variable", name };
}

test.each<[string, KeySource]>([
  ["file 'my keys'", { type: "file", path: "/at/my keys" }],
  [" variable MASTER\n", { type: "variable", name: "MASTER" }],
  [
    String.raw`command timeout_ms=5 C:\get.exe "it's" --id='a b' $HOME ""`,
    { type: "command", timeoutMs: 5, command: ["C:\\get.exe", "it's", "--id=a b", "$HOME", ""] },
  ],
  [
    `${VAULT}\n token_file=a=b authority=ca.pem`,
    {
      type: "vault",
      address: "https://vault.test",
      key: "kvs",
      tokenFile: "/at/a=b",
      authority: "/at/ca.pem",
    },
  ],
  ["aws-kms key=alias/kvs sdk_dir=sdk", { type: "aws-kms", key: "alias/kvs", sdkDir: "/at/sdk" }],
])("%j is read", (text, source) => {
  expect(parseKeySource(text, (path) => `/at/${path}`)).toEqual(source);
});

test.each([
  ["hidden", "must be one of file, variable, command, vault, aws-kms"],
  ["file", '"path" of the key source "file" must be a non-empty string'],
  ["file hidden keys", "quote the argument"],
  ["command get 'hidden", "an unclosed quote"],
  ["command timeout_ms=5", "must be a program"],
  [
    "command timeout_ms=hidden get",
    '"timeout_ms" of the key source "command" must be an integer from 1 to 600000',
  ],
  [
    `${VAULT} token=hidden`,
    "accepts only these options: address, key, mount, namespace, authority, token_file",
  ],
  [`${VAULT} hidden`, "accepts only these options"],
  [`${VAULT} type=hidden`, "accepts only these options"],
  [`${VAULT} key=hidden`, "has a duplicate option"],
  [VAULT, "either a token file or a token variable"],
  [`${VAULT} token_file=t mount=../hidden`, "must be paths such as"],
  ["vault address=https://vault.test key=a/hidden token_file=t", "1 to 48 letters"],
  ["vault address=https://me:hidden@vault.test key=kvs token_file=t", "without a password"],
  ["vault address=http://hidden.test key=kvs token_file=t", "http:// for this machine"],
  ["aws-kms key=k endpoint=http://127.0.0.1.hidden.test", "http:// for this machine"],
  ["aws-kms key='hidden key'", "a key id, an ARN"],
])("%j is refused without being repeated", (text, words) => {
  expect(() => parseKeySource(text)).toThrow(words);
  expect(() => parseKeySource(text)).not.toThrow("hidden");
});

test("a program's source is checked, too", () => {
  const source = { type: "command", command: "get keys" } as unknown as KeySource;

  expect(() => keyProvider(source)).toThrow("must be a program and its arguments");
});

test.each(["new", "old", undefined])(
  "the other source opens what a first one with the key %s cannot",
  async (keyName) => {
    const old = variable("OLD_KEYS", "old");
    const wrapped = await keyProvider(old).wrap(DATA_KEY);

    const both = keyProvider(variable("NEW_KEYS", keyName), old);

    expect(await both.unwrap(wrapped)).toEqual(DATA_KEY);
  },
);

test("the other source never wraps", async () => {
  const both = keyProvider(variable("NEW_KEYS"), variable("OLD_KEYS", "old"));

  await expect(both.wrap(DATA_KEY)).rejects.toThrow("NEW_KEYS is not set");
});

test.each([
  [undefined, "b", "KEY_UNAVAILABLE"],
  ["a", undefined, "KEY_UNAVAILABLE"],
  ["a", "lost", "KEY_REFUSED"],
  ["lost", "b", "KEY_REFUSED"],
  ["a", "b", "KEY_UNKNOWN_MASTER"],
])("if sources with %s and %s both fail, %s tells both reasons", async (first, other, code) => {
  const wrapped = await keyProvider(variable("LOST_KEYS", "lost")).wrap(DATA_KEY);

  const opened = keyProvider(variable("ONE", first), variable("TWO", other)).unwrap(wrapped);

  await expect(opened).rejects.toMatchObject({ code, retryable: code === "KEY_UNAVAILABLE" });
  await expect(opened).rejects.toThrow(/variable ONE.*variable TWO/);
});
