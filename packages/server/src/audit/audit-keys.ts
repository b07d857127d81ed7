import { encodeUtf8 } from "@kvs/codec/internal";
import { auditError } from "./audit-error.ts";

/** Whoever reads the log can try keys against it, so a key is no password. */
const KEY_CHARACTERS_MIN = 32;

/**
 * The keys in the text of a key file, the newest last. Each line that is not empty and does not begin with `#` is a key,
 * without the white space around it.
 *
 * @param name Names the file in errors.
 * @throws {KvsError} `AUDIT_BAD_KEY`.
 */
export function parseAuditKeys(text: string, name: string): Uint8Array[] {
  const lines = text.split("\n").map((line) => line.trim()); // a byte order mark is white space
  const keys = lines.filter((line) => line !== "" && !line.startsWith("#"));
  const isGood = (key: string): boolean => key.length >= KEY_CHARACTERS_MIN && /^[ -~]+$/.test(key);
  if (keys.length > 0 && keys.every(isGood)) return keys.map((key) => encodeUtf8(key));
  const cause = text.includes("\0")
    ? "is UTF-16 or binary; save it as UTF-8"
    : `must have a key of at least ${KEY_CHARACTERS_MIN} ASCII characters on each ` +
      "line; create a key with: kvsctl encryption-key create";
  throw auditError("AUDIT_BAD_KEY", `the audit log's key file ${name} ${cause}`);
}
