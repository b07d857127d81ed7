/**
 * The tokens of the HTTP API that were logged out, as keys of the cluster's own database:
 *
 *   ["logouts", name]  the `Logouts` of a user
 *
 * 1. A user's tokens differ in their expiry time, which therefore identifies a token.
 * 2. A row has at most `LOGOUTS_MAX` entries, and a later logout deletes it once its tokens have expired.
 *
 * Format: docs/formats/accounts.md.
 */
import { type BatchOperation, type Principal } from "@kvs/protocol";

/** The limit for one user. Beyond it, the oldest logout also revokes all tokens that are older. */
const LOGOUTS_MAX = 100;
/** How long a row outlasts its tokens, which a node with a slow clock would still accept. */
const CLOCK_MARGIN_MS = 3_600_000;
/** The most expired rows that one logout deletes, so that its commit stays small. */
const DELETES_MAX = 100;

export interface Logouts {
  /** All tokens that expire up to this time are revoked. */
  readonly floorMs: number;
  /** The expiry times of the other revoked tokens, in ascending order. Never empty. */
  readonly expiries: readonly number[];
}

/** By the name of the user. */
export type LogoutTable = ReadonlyMap<string, Logouts>;

/** The writes that store the logout of a principal's token; none if it is stored already. */
export function evaluateLogout(
  table: LogoutTable,
  principal: Principal,
  nowMs: number,
): BatchOperation[] {
  if (isLoggedOut(table, principal)) return [];
  const expired = usersWithExpiredLogouts(table, nowMs).filter((name) => name !== principal.name);
  return [
    ...expired.map((name): BatchOperation => ({ type: "delete", key: ["logouts", name] })),
    { type: "put", key: ["logouts", principal.name], value: withLogout(table, principal) },
  ];
}

/** Whether a principal has logged in with a token that the table revokes. */
export function isLoggedOut(
  table: LogoutTable,
  { method, name, expiresAtMs = Infinity }: Principal,
): boolean {
  const logouts = method === "token" ? table.get(name) : undefined;
  return (
    logouts !== undefined &&
    (expiresAtMs <= logouts.floorMs || logouts.expiries.includes(expiresAtMs))
  );
}

/** The row of the principal's user, with the principal's token added. */
export function withLogout(table: LogoutTable, { name, expiresAtMs }: Principal): Logouts {
  const before = table.get(name) ?? { floorMs: 0, expiries: [] };
  const expiries = [...before.expiries, expiresAtMs!].toSorted((one, other) => one - other);
  const floorMs = expiries.length > LOGOUTS_MAX ? expiries.shift()! : before.floorMs;
  return { floorMs, expiries };
}

/** Up to `DELETES_MAX` users whose rows revoke only tokens that have expired. */
export function usersWithExpiredLogouts(table: LogoutTable, nowMs: number): string[] {
  return [...table]
    .filter(([, { expiries }]) => expiries.at(-1)! + CLOCK_MARGIN_MS <= nowMs)
    .slice(0, DELETES_MAX)
    .map(([name]) => name);
}
