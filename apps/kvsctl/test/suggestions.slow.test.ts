import { expect, test } from "vitest";
import { parseOnly } from "./parse-only.ts";

/** Returns the message with which kvsctl rejects a command line. */
function rejectionOf(line: string): string {
  try {
    parseOnly(line);
  } catch (error) {
    return (error as Error).message;
  }
  return expect.unreachable("the command line was accepted");
}

test.each([
  // Another verb with the same meaning.
  ["collection change a", "collection set"],
  ["index change a b", "index set"],
  ["index drop a b", "index delete"],
  ["schema get a", "schema show"],
  ["schema drop a", "schema delete"],
  ["rules drop a", "rules delete"],
  ["change-log status", "change-log show"],
  ["backup status --from a", "backup list"],
  ["user remove a", "user delete"],
  ["role remove a", "role delete"],
  ["api-key change a", "api-key set"],
  ["api-key revoke a", "api-key delete"],
  ["tenant drop a", "tenant delete"],
  ["encryption-key new", "encryption-key create"],
  ["collection ls", "collection list"],
  // A plural, or a part of the name.
  ["collections --json", "collection list"],
  ["databases", "database list"],
  ["indexes people", "index list"],
  ["operations", "operation list"],
  ["operations kill 1", "operation kill"],
  ["connections", "connection list"],
  ["slow-queries --threshold 1s", "slow-query list"],
  ["migrations", "migration"],
  ["migrations undeclare", "migration undeclare"],
  ["backups verify --from a", "backup verify"],
  ["certificates authority", "certificate create-authority"],
  ["certificate node a", "certificate create-node"],
  ["user password", "user set-password"],
  ["user limit a", "user set-limits"],
  ["tenant password a", "tenant set-password"],
  ["keys rotate", "encryption-key rotate"],
  ["keys new", "api-key create or encryption-key create"],
  // A verb without its noun, or before it.
  ["empty a", "collection empty"],
  ["rename a b", "collection rename"],
  ["restore --from a", "tenant restore or backup restore"],
  ["drop a", "collection delete or database delete"],
  ["drop-database a", "database delete"],
  ["create-user a", "user create"],
  // A word of the description.
  ["cluster members", "cluster list"],
  ["txn in-doubt", "txn list"],
  // A file without a verb.
  ["backup monday.copy", "backup create, backup verify or backup restore"],
  ["backup -", "backup create, backup verify or backup restore"],
  // A typing error.
  ["backup verfy", "verify"],
  ["gte a", "get"],
])("`%s` is rejected, and `%s` is suggested", (line, meant) => {
  expect(rejectionOf(line)).toMatch(/^error: unknown command '[^']+'\n[^\n]+$/);
  expect(rejectionOf(line)).toContain(`(Did you mean ${meant}?)`);
});

test.each(["zebra", "constructor", "database zebra", "database constructor", "user -"])(
  "`%s` resembles no command, so nothing is suggested",
  (line) => {
    expect(rejectionOf(line)).toMatch(/^error: unknown command '[^']+'$/);
  },
);

test.each(["authority", "certificate", "key", "revoked"])(
  "--tls-%s is rejected in every position, and the flag that begins with it is suggested",
  (name) => {
    const flag = `--tls-${name}`;
    const lines = [`${flag} a stats`, `user ${flag} a list`, `put a ${flag} b`, `stats ${flag}=a`];

    for (const line of lines) expect(rejectionOf(line)).toContain(`(Did you mean ${flag}-file?)`);
  },
);
