import { type Key, fromJsonOrText, toJson, toPlain } from "@kvs/codec/internal";
import { durationMsOf } from "@kvs/env/internal";
import type { KeyRangeOptions } from "@kvs/protocol";
import { CommandFailure, type Invocation, noteLosses } from "../invocation.ts";
import { withSource } from "../with-source.ts";
import type { JsonFlags } from "../output.ts";

/** Entries shown on a terminal unless told otherwise. */
const TERMINAL_ENTRIES = 50;

/** Prints the value of a key. Exit code 1 if it is absent; only a person is told so in words. */
export function get(
  invocation: Invocation,
  key: string,
  { extendedJson }: JsonFlags,
): Promise<void> {
  return withSource(invocation, async (database) => {
    const entry = await database.kv.getEntry(parseKey(key));
    if (entry === undefined) reportMissing(invocation, key);
    else if (
      typeof entry.value === "string" &&
      !invocation.output.isJson &&
      extendedJson === undefined
    ) {
      await invocation.output.line(entry.value);
    } else await invocation.output.value(entry.value, extendedJson);
  });
}

function reportMissing({ output }: Invocation, key: string): void {
  process.exitCode = 1;
  if (output.isTerminal) process.stderr.write(`kvsctl: key ${key} not found\n`);
}

/** Prints when a key expires. The exit code is 1 if the key is missing. */
export function showExpiry(invocation: Invocation, key: string): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const entry = await database.kv.getEntry(parseKey(key));
    if (entry === undefined) return reportMissing(invocation, key);
    const { expiresAtMs = null } = entry;
    if (output.isJson) await output.line(JSON.stringify({ expiresAtMs }));
    else await output.line(expiresAtMs === null ? "never" : new Date(expiresAtMs).toISOString());
  });
}

export interface WriteFlags {
  readonly ttl?: string;
  readonly keepTtl?: boolean;
  readonly ifVersion?: number;
}

/** Puts a value under a key: JSON if it parses, else text; says so if it looks as if JSON was meant. */
export function put(
  invocation: Invocation,
  key: string,
  value: string,
  { ttl, keepTtl = false, ifVersion }: WriteFlags,
): Promise<void> {
  const ttlMs = ttl === undefined ? undefined : ttlMsOf("--ttl", ttl);
  const notes = { losses: [] };
  const parsed = fromJsonOrText(value, notes);
  noteLosses(notes);
  if (typeof parseKey(key) === "string") warnOfText("key", key, /^\s*\[/);
  if (parsed === value) warnOfText("value", value, /^\s*[{["]/);
  return withSource(invocation, async (database) => {
    const { version } = await database.kv.put(parseKey(key), parsed, {
      keepTtl,
      ...(ttlMs !== undefined && { ttlMs }),
      ...(ifVersion !== undefined && { ifVersion }),
    });
    if (invocation.output.isJson) await invocation.output.value({ version });
    else await invocation.output.say(`put ${key} (version ${version})`);
  });
}

/** Adds to a key's value, and prints the sum. */
export function increment(
  invocation: Invocation,
  key: string,
  amount: string,
  { ttl }: WriteFlags,
): Promise<void> {
  if (!/^[+-]?\d+$/.test(amount) || !Number.isSafeInteger(Number(amount)))
    throw new CommandFailure(`the amount must be a safe integer, but got ${amount}`);
  const options = ttl === undefined ? {} : { ttlMs: ttlMsOf("--ttl", ttl) };
  if (typeof parseKey(key) === "string") warnOfText("key", key, /^\s*\[/);
  return withSource(invocation, async (database) => {
    const sum = await database.kv.increment(parseKey(key), Number(amount), options);
    await invocation.output.line(String(sum));
  });
}

/** Sets or removes a key's expiry. The exit code is 1 if the key is missing. */
export function expire(
  invocation: Invocation,
  key: string,
  duration: string,
  { ifVersion }: WriteFlags,
): Promise<void> {
  const ttlMs = duration === "never" ? null : ttlMsOf('an expiry other than "never"', duration);
  const condition = ifVersion === undefined ? {} : { ifVersion };
  return withSource(invocation, async (database) => {
    const exists = await database.kv.expire(parseKey(key), ttlMs, condition);
    if (!exists) process.exitCode = 1;
    const change = ttlMs === null ? `${key} never expires` : `${key} expires in ${duration}`;
    if (invocation.output.isJson) await invocation.output.value({ exists });
    else await invocation.output.say(exists ? change : `key ${key} not found`);
  });
}

function ttlMsOf(name: string, duration: string): number {
  const ttlMs = durationMsOf(duration);
  if (ttlMs !== undefined) return ttlMs;
  throw new CommandFailure(`${name} must be a duration such as 90s or 12h, but got ${duration}`);
}

/** A shell takes the quotes out of `{"x":1}`: what arrives is no JSON, and stored as text. */
function warnOfText(what: "key" | "value", text: string, looksLikeJson: RegExp): void {
  if (!looksLikeJson.test(text)) return;
  process.stderr.write(
    `kvsctl: the ${what} is not valid JSON, so it is stored as a string: ${text}\n` +
      `  if the shell removed its quotes, put it in single quotes: '${QUOTED_EXAMPLES[what]}'\n`,
  );
}

const QUOTED_EXAMPLES = { key: '["user",7]', value: '{"x":1}' } as const;

/** Removes a key; exit code 1 if it was not there. */
export function remove(
  invocation: Invocation,
  key: string,
  { ifVersion }: WriteFlags,
): Promise<void> {
  return withSource(invocation, async (database) => {
    const wasThere = await database.kv.delete(
      parseKey(key),
      ifVersion === undefined ? {} : { ifVersion },
    );
    if (!wasThere) process.exitCode = 1;
    if (invocation.output.isJson) await invocation.output.value({ deleted: wasThere });
    else await invocation.output.say(wasThere ? `deleted ${key}` : `key ${key} not found`);
  });
}

export interface ScanFlags extends JsonFlags {
  readonly prefix?: string;
  readonly gte?: string;
  readonly lt?: string;
  readonly reverse?: boolean;
  readonly limit?: number;
}

/** Lists keys in order: a table on a terminal, tab-separated lines into a pipe. */
export function scan(invocation: Invocation, flags: ScanFlags): Promise<void> {
  const { output } = invocation;
  const isJson = output.isJson || flags.extendedJson !== undefined;
  const isShort = output.isTerminal && !isJson && flags.limit === undefined;
  const limit = isShort ? TERMINAL_ENTRIES + 1 : flags.limit;
  const range: KeyRangeOptions = {
    ...(flags.prefix === undefined ? {} : { prefix: parseKey(flags.prefix) }),
    ...(flags.gte === undefined ? {} : { gte: parseKey(flags.gte) }),
    ...(flags.lt === undefined ? {} : { lt: parseKey(flags.lt) }),
    ...(flags.reverse === true && { reverse: true }),
    ...(limit === undefined ? {} : { limit }),
  };
  return withSource(invocation, async (database) => {
    const rows: unknown[][] = [];
    for await (const { key, value, version } of database.kv.scan(range)) {
      if (isJson) await output.value({ key, value, version }, flags.extendedJson);
      else if (output.isTerminal) rows.push([key, value, version]);
      else await output.line([showKey(key), toJson(value), version].join("\t"));
    }
    if (isJson || !output.isTerminal) return;
    if (rows.length === 0) {
      await output.say("nothing found");
      return;
    }
    const hasMore = isShort && rows.length > TERMINAL_ENTRIES;
    await output.table(["key", "value", "version"], hasMore ? rows.slice(0, -1) : rows);
    if (hasMore) await output.line(`(showing the first ${TERMINAL_ENTRIES}; --limit N shows more)`);
  });
}

/** As a command takes it; text without what would break a line or a column. */
function showKey(key: Key): string {
  return typeof key === "string" && !/[\t\r\n]/.test(key) ? key : toJson(key);
}

/** A JSON list is a key of several parts; everything else is a text. */
function parseKey(text: string): Key {
  if (!text.startsWith("[")) return text;
  const parsed = toPlain(fromJsonOrText(text));
  return Array.isArray(parsed) ? (parsed as Key) : text;
}
