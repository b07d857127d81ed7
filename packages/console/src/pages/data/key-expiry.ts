/** The expiry of a key, as its form holds it and as sentences. */
import { durationMsOf } from "@kvs/env/internal";
import { formatDuration, formatTime } from "../../ui/format.ts";
import { type Expiry, type Versioned } from "./stored.ts";

export interface ExpiryDraft {
  readonly mode: "keep" | "never" | "after";
  /** The duration for `after`, as it was typed. */
  readonly text: string;
}

/** @throws {Error} unless the duration is positive, and has a unit or is a number of seconds. */
export function readExpiry({ mode, text }: ExpiryDraft): Expiry {
  if (mode !== "after") return mode === "keep" ? { keepTtl: true } : {};
  const typed = text.trim();
  const ttlMs = durationMsOf(/^[\d.]+$/.test(typed) ? `${typed}s` : typed);
  if (ttlMs !== undefined && ttlMs > 0) return { ttlMs };
  throw new Error(
    `the expiry must be a positive number of seconds, or a duration such as 30 min or 7 days, but got "${text}"`,
  );
}

export function describeExpiry({ expiresAtMs }: Versioned): string {
  return expiresAtMs === undefined
    ? "This key never expires."
    : `This key expires at ${formatTime(expiresAtMs)}.`;
}

/** What saving does to the expiry. @param base `undefined` if the key is gone. @throws {Error} as `readExpiry`. */
export function describeNewExpiry(draft: ExpiryDraft, base: Versioned | undefined): string {
  const { ttlMs, keepTtl } = readExpiry(draft);
  if (ttlMs !== undefined) return `The key will expire ${formatDuration(ttlMs)} after you save it.`;
  if (base?.expiresAtMs === undefined) return "The key will never expire.";
  const time = formatTime(base.expiresAtMs);
  return keepTtl
    ? `The key will still expire at ${time}.`
    : `The expiry at ${time} is removed, so the key will never expire.`;
}
