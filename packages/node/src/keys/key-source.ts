import { type KeyProvider, KvsError, isKvsError, withoutCode } from "@kvs/env/internal";
import { type AwsKeySource, awsKeyProvider } from "./aws-key-provider.ts";
import { type CommandKeySource, commandKeyProvider } from "./command-key-provider.ts";
import { fileKeyProvider } from "./file-key-provider.ts";
import { badSource } from "./key-service.ts";
import { variableKeyProvider } from "./variable-key-provider.ts";
import { type VaultKeySource, vaultKeyProvider } from "./vault-key-provider.ts";

/**
 * Describes where to get master keys: a key file, an environment variable, a command, HashiCorp
 * Vault or AWS KMS. The description itself contains no secret.
 */
export type KeySource =
  | { readonly type: "file"; readonly path: string }
  | { readonly type: "variable"; readonly name: string }
  | CommandKeySource
  | VaultKeySource
  | AwsKeySource;

/** Of each type: the members that it needs, and those that it may have. */
const MEMBERS: ReadonlyMap<string, readonly [readonly string[], readonly string[]]> = new Map([
  ["file", [["path"], []]],
  ["variable", [["name"], []]],
  ["command", [["command"], ["timeoutMs"]]],
  [
    "vault",
    [
      ["address", "key"],
      ["mount", "namespace", "authority", "tokenFile", "tokenVariable", "timeoutMs"],
    ],
  ],
  ["aws-kms", [["key"], ["region", "endpoint", "sdkDir", "timeoutMs"]]],
]);
const PATHS: ReadonlySet<string> = new Set(["path", "authority", "tokenFile", "sdkDir"]);
const TIMEOUT_MS_MAX = 600_000;

/**
 * The master keys of a source. Nothing is read or asked before the first key is wrapped or unwrapped.
 *
 * @param other Opens the data keys that `source` cannot, and wraps none: for a move from one source to another.
 * @throws {KvsError} `KEY_UNAVAILABLE`, not retryable, if a source is described wrongly.
 */
export function keyProvider(source: KeySource, other?: KeySource): KeyProvider {
  const first = providerOf(source);
  if (other === undefined) return first;
  const second = providerOf(other);
  return {
    name: `${first.name} and ${second.name}`,
    wrap: (dataKey, context) => first.wrap(dataKey, context),
    unwrap: (wrapped, context) =>
      first.unwrap(wrapped, context).catch((one: unknown) =>
        second.unwrap(wrapped, context).catch((two: unknown) => {
          throw bothFailed(one, two);
        }),
      ),
  };
}

/**
 * Reads a source as settings and flags write it: its type, then words.
 *
 *     file PATH
 *     variable NAME
 *     command [timeout_ms=N] PROGRAM ARGUMENT…
 *     vault address=URL key=NAME token_file=PATH …
 *     aws-kms key=ID …
 *
 * Quotes keep blanks within a word. Nothing else is special: no backslash, `$` or `~`.
 *
 * @param resolvePath Is applied to the paths of files and folders.
 * @throws {KvsError} `KEY_UNAVAILABLE`, not retryable. The message repeats no value: it may be a misplaced secret.
 */
export function parseKeySource(
  text: string,
  resolvePath: (path: string) => string = (path) => path,
): KeySource {
  const [type = "", ...words] = splitWords(text);
  const members = membersOf(type, words).map(([name, value]) => {
    const isPath = PATHS.has(name) && typeof value === "string" && value !== "";
    return [name, isPath ? resolvePath(value) : value] as const;
  });
  if (new Set(members.map(([name]) => name)).size < members.length) {
    throw badSource("the key source has a duplicate option");
  }
  const source = { ...Object.fromEntries(members), type } as KeySource;
  checkMembers(source, (name) => name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`));
  providerOf(source);
  return source;
}

type Member = readonly [name: string, value: unknown];

function membersOf(type: string, words: readonly string[]): readonly Member[] {
  if (type === "vault" || type === "aws-kms") return words.map(toMember);
  if (type === "command") {
    const options = words[0]?.startsWith("timeout_ms=") === true ? [toMember(words[0])] : [];
    return [...options, ["command", words.slice(options.length)]];
  }
  if (MEMBERS.has(type) && words.length > 1) {
    throw badSource(
      `the key source "${type}" takes only one argument; quote the argument if it contains spaces`,
    );
  }
  return [[type === "file" ? "path" : "name", words[0]]];
}

function toMember(word: string): Member {
  const [, name = "", value = ""] = /^([a-z_]+)=(.*)$/s.exec(word) ?? [];
  const member = name.replaceAll(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
  // The first word gives the type, which a later one must not pass for.
  if (member === "type") return ["", value];
  return [member, member === "timeoutMs" ? Number(value) : value];
}

function splitWords(text: string): string[] {
  const word = /(?:[^\s"']|"[^"]*"|'[^']*')+/g;
  if (text.replaceAll(word, "").trim() !== "")
    throw badSource("the key source has an unclosed quote");
  return (text.match(word) ?? []).map((each) => each.replaceAll(/"([^"]*)"|'([^']*)'/g, "$1$2"));
}

function providerOf(source: KeySource): KeyProvider {
  checkMembers(source, (name) => name);
  if (source.type === "file") return fileKeyProvider(source.path);
  if (source.type === "variable") return variableKeyProvider(source.name);
  if (source.type === "command") return commandKeyProvider(source);
  return source.type === "vault" ? vaultKeyProvider(source) : awsKeyProvider(source);
}

/** @param spell How the user writes the name of a member. */
function checkMembers(source: KeySource, spell: (name: string) => string): void {
  const { type, ...members } = { ...source };
  const [needed, optional] = MEMBERS.get(type) ?? [];
  if (needed === undefined || optional === undefined) {
    throw badSource(`the key source type must be one of ${[...MEMBERS.keys()].join(", ")}`);
  }
  const known = [...needed, ...optional];
  const given = new Map(Object.entries(members).filter(([, value]) => value !== undefined));
  if ([...given.keys()].some((name) => !known.includes(name))) {
    throw badSource(
      `the key source "${type}" accepts only these options: ${known.map(spell).join(", ")}`,
    );
  }
  for (const name of new Set([...needed, ...given.keys()])) {
    const wanted = wantedInstead(name, given.get(name));
    if (wanted !== undefined) {
      throw badSource(`"${spell(name)}" of the key source "${type}" must be ${wanted}`);
    }
  }
}

/** What a member has to be; `undefined` if it is that. */
function wantedInstead(name: string, value: unknown): string | undefined {
  if (name === "timeoutMs") {
    const isGood = Number.isInteger(value) && Number(value) > 0 && Number(value) <= TIMEOUT_MS_MAX;
    return isGood ? undefined : `an integer from 1 to ${TIMEOUT_MS_MAX}`;
  }
  if (name !== "command") return isText(value) && value !== "" ? undefined : "a non-empty string";
  const isGood = Array.isArray(value) && value.every(isText) && (value[0] ?? "") !== "";
  return isGood ? undefined : "a program and its arguments";
}

function isText(value: unknown): value is string {
  return typeof value === "string" && !value.includes("\0");
}

/** Tells both reasons. Another try may help if either source was out of reach. */
function bothFailed(one: unknown, two: unknown): unknown {
  if (!isKvsError(one)) return one;
  if (!isKvsError(two)) return two;
  const { code, retryable, details } =
    two.retryable || one.code === "KEY_UNKNOWN_MASTER" ? two : one;
  const message =
    "neither key source can decrypt the data key. First source: " +
    `${withoutCode(one)}. Other source: ${withoutCode(two)}`;
  return new KvsError(code, message, { outcome: "none", retryable, details });
}
