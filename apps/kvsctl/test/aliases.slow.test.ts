import { Help } from "commander";
import { expect, test } from "vitest";
import { tlsOf } from "../src/tls-commands.ts";
import { parseOnly } from "./parse-only.ts";

/** Every released spelling that is now hidden, with the current spelling and valid arguments. */
const SPELLINGS: readonly (readonly [released: string, current: string, rest: string])[] = [
  ["empty", "collection empty", "a"],
  ["drop", "collection delete", "a"],
  ["collections", "collection list", ""],
  ["collection change", "collection set", "a"],
  ["databases", "database list", ""],
  ["drop-database", "database delete", "a"],
  ["index change", "index set", "a b"],
  ["index drop", "index delete", "a b"],
  ["schema get", "schema show", "a"],
  ["schema drop", "schema delete", "a"],
  ["rules drop", "rules delete", "a"],
  ["migrations status", "migration status", ""],
  ["migrations undeclare", "migration undeclare", ""],
  ["change-log status", "change-log show", ""],
  ["operations", "operation list", ""],
  ["operations kill", "operation kill", "1"],
  ["connections", "connection list", ""],
  ["slow-queries", "slow-query list", ""],
  ["cluster members", "cluster list", ""],
  ["certificates authority", "certificate create-authority", ""],
  ["certificates node", "certificate create-node", "a"],
  ["certificates client", "certificate create-client", "a"],
  ["certificates revoke", "certificate revoke", "a"],
  ["certificates show", "certificate show", ""],
  ["user password", "user set-password", ""],
  ["user limit", "user set-limits", "a"],
  ["user remove", "user delete", "a"],
  ["role remove", "role delete", "a"],
  ["api-key change", "api-key set", "a"],
  ["api-key revoke", "api-key delete", "a"],
  ["tenant password", "tenant set-password", "a"],
  ["tenant drop", "tenant delete", "a"],
  ["backups list", "backup list", "--from a"],
  ["backups log", "backup log", "--from a"],
  ["backups take", "backup take", ""],
  ["restore", "backup restore", "a"],
  ["keys new", "encryption-key create", ""],
  ["keys list", "encryption-key list", ""],
  ["keys rotate", "encryption-key rotate", ""],
  ["keys rewrap", "encryption-key rewrap", ""],
  ["txn in-doubt", "txn list", ""],
];

function describeCommand(line: string): object {
  const command = parseOnly(line).command!;
  return {
    description: command.description(),
    flags: command.options.map(({ flags }) => flags),
    arguments: command.processedArgs,
    options: command.opts(),
  };
}

test.each(SPELLINGS)("the released `%s` is a hidden alias of `%s`", (released, current, rest) => {
  const words = released.split(" ");
  let command = parseOnly("stats").command?.parent ?? undefined;
  for (const word of words)
    command = command && new Help().visibleCommands(command).find((each) => each.name() === word);

  expect(command).toBeUndefined();
  expect(describeCommand(`${released} ${rest}`)).toEqual(describeCommand(`${current} ${rest}`));
});

test("the released `backups verify` has the flags of `backup verify`, but requires --from and takes no file", () => {
  const rest = "--from a --scratch-dir b --key-file c";
  const flagsOf = (line: string): string[] =>
    parseOnly(line).command!.options.map(({ flags }) => flags);

  expect(flagsOf(`backups verify ${rest}`)).toEqual(flagsOf(`backup verify ${rest}`));
  expect(parseOnly(`backups verify ${rest}`).options).toEqual(
    parseOnly(`backup verify ${rest}`).options,
  );
  expect(() => parseOnly("backups verify")).toThrow("required option '--from <url>'");
  expect(() => parseOnly("backups verify file --from a")).toThrow("too many arguments");
});

test.each(["authority", "certificate", "key", "revoked"])(
  "--tls-%s and the same flag with -file both name the file, before and after the command",
  async (name) => {
    for (const flag of [`--tls-${name}`, `--tls-${name}-file`]) {
      for (const line of [`${flag} absent.pem stats`, `stats ${flag} absent.pem`]) {
        const tls = tlsOf(parseOnly(line).command!);

        await expect(tls("kvss://localhost")).rejects.toThrow("absent.pem");
        await expect(tls("kvs://localhost")).rejects.toThrow(`${flag} needs a URL`);
      }
    }
  },
);
