const GUARD = "packages/server/test/audit-guard.slow.test.ts";
const LOG = "packages/server/test/audit-log.slow.test.ts";
const VERIFY = "packages/server/test/verify-audit.slow.test.ts";

/** Deliberate bugs of the audit log, and the tests that notice them. How to add one: tools/mutants/README.md. */
export const mutants = [
  {
    id: "audit.no-sync",
    breaks: "a record counts as written before it is durable",
    file: "packages/server/src/audit/audit-writer.ts",
    find: "this.#file!.writeDurableAt(",
    replace: "this.#file!.writeAt(",
    tests: { [LOG]: "through power cuts, kills and failing disks" },
  },
  {
    id: "audit.no-name-sync",
    breaks: "a file of the audit log is written before its name is durable",
    file: "packages/server/src/audit/audit-writer.ts",
    find: "await disk.syncDirectory(directory);\n    await this.#write([current.first]);",
    replace: "await this.#write([current.first]);",
    tests: { [LOG]: "through power cuts, kills and failing disks" },
  },
  {
    id: "audit.cuts-evidence",
    breaks: "damage before a later write passes for a torn end",
    file: "packages/server/src/audit/audit-lines.ts",
    find: "record.batch > this.#nextSeq",
    replace: "false",
    tests: { [VERIFY]: "count as tampering, which a start does not cut off" },
  },
  {
    id: "audit.takes-unkeyed",
    breaks: "a file without a key is not named as such",
    file: "packages/server/src/audit/verify-audit.ts",
    find: "keyId === undefined && this.#keys.size > 0",
    replace: "false",
    tests: { [VERIFY]: "with keys, each file needs one of them" },
  },
  {
    id: "audit.never-waits",
    breaks: "audited requests begin although the log cannot be written",
    file: "packages/server/src/audit/audit-guard.ts",
    find: "(subject.isAudited && this.#log.isBlocked)",
    replace: "false",
    tests: { [GUARD]: "audited requests wait for a full disk" },
  },
  {
    id: "audit.answers-early",
    breaks: "an answer leaves before its record is durable",
    file: "packages/server/src/audit/audit-guard.ts",
    find: "return written.then(() => answer);",
    replace: "return Promise.resolve(answer);",
    tests: { [GUARD]: "a power cut right after the answers" },
  },
];
