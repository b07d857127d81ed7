import { existsSync } from "node:fs";
import { isLocationName, parseOrigin } from "@kvs/server/internal";
import { durationMsOf, formatSize, sizeBytesOf } from "@kvs/env/internal";
import * as z from "zod/mini";

/** What only a shell expands: `~`, `$HOME`, `${HOME}`, `%APPDATA%`. */
const OF_SHELLS = /^~(?=[/\\]|$)|\$\{\w+\}|^\$[A-Z_]+(?=[/\\]|$)|^%\w+%/;

/** Yes or no. */
export const flagValue: z.ZodMiniType<boolean> = z.transform((value: unknown, context) => {
  if (value === true || value === "true") return true;
  if (value === false || value === "false") return false;
  return fail(context, `must be true or false, but got ${show(value)}`);
});

/** A text of so many characters; a number counts as one. */
export function text(least: number, most: number): z.ZodMiniType<string> {
  return z.transform((value: unknown, context) => {
    const shown = typeof value === "number" ? String(value) : value;
    const isGood = typeof shown === "string" && shown.length >= least && shown.length <= most;
    return isGood ? shown : fail(context, `must be a string of ${least} to ${most} characters`);
  });
}

/** The name of a region or zone, or "" for none. */
export function locationName(): z.ZodMiniType<string> {
  return z.transform((value: unknown, context) => {
    const name = typeof value === "number" ? String(value) : value;
    if (typeof name === "string" && (name === "" || isLocationName(name))) return name;
    return fail(
      context,
      `must be a name of up to 64 letters, digits, "_", "-" and ".", but got ${show(value)}`,
    );
  });
}

/** Where a file or folder is. */
export function place(least: number): z.ZodMiniType<string> {
  const path = z.transform((value: string, context) => {
    // Earlier programs made a folder of that name: what is in it is still found.
    const [word] = OF_SHELLS.exec(value) ?? [];
    if (word === undefined || existsSync(value)) return value;
    return fail(
      context,
      `must not contain ${word}, which only a shell expands; write out the full path instead of ${show(value)}`,
    );
  });
  return z.pipe(text(least, 4096), path);
}

/** An integer. */
export function whole(least: number, most: number): z.ZodMiniType<number> {
  return z.transform((value: unknown, context) => {
    const number = typeof value === "string" && /^\d+$/.test(value) ? Number(value) : value;
    const isGood = Number.isInteger(number) && Number(number) >= least && Number(number) <= most;
    if (isGood) return Number(number);
    return fail(context, `must be an integer from ${least} to ${most}, but got ${show(value)}`);
  });
}

/** The port of something that may be left off. */
export const portOrOff: z.ZodMiniType<number | "off"> = z.transform((value: unknown, context) => {
  if (value === "off") return value;
  const port = whole(0, 65_535).safeParse(value).data;
  return (
    port ?? fail(context, `must be an integer from 0 to 65535, or off, but got ${show(value)}`)
  );
});

/** Bytes, or a number with a unit: `64MB`. */
export function size(least: number, most: number, multipleOf = 1): z.ZodMiniType<number> {
  return z.transform((value: unknown, context) => {
    const bytes = sizeBytesOf(String(value).trim(), Math.round) ?? Number.NaN;
    if (bytes >= least && bytes <= most && bytes % multipleOf === 0) return bytes;
    const multiple = multipleOf === 1 ? "" : `, a multiple of ${multipleOf}`;
    const range =
      least === most ? `${least}` : `${formatSize(least)} to ${formatSize(most)}${multiple}`;
    return fail(
      context,
      `must be a size such as 64MB (${range}), but got ${show(value)}${hintOn(value)}`,
    );
  });
}

/** As `size`, or 0 for what the server chooses. */
export function sizeOrZero(least: number, most: number): z.ZodMiniType<number> {
  return z.transform((value: unknown, context) => {
    const { data, error } = size(least, most).safeParse(value);
    return String(value).trim() === "0" ? 0 : (data ?? fail(context, error.issues[0]!.message));
  });
}

/** Milliseconds, or a number with a unit: `60s`. */
export function duration(leastMs: number, mostMs: number): z.ZodMiniType<number> {
  return z.transform((value: unknown, context) => {
    const typed = String(value).trim();
    const ms = /^\d+$/.test(typed) ? Number(typed) : (durationMsOf(typed) ?? Number.NaN);
    if (ms >= leastMs && ms <= mostMs) return ms;
    const range = `${showTime(leastMs)} to ${showTime(mostMs)}`;
    return fail(
      context,
      `must be a duration such as 60s (${range}), but got ${show(value)}${hintOn(value)}`,
    );
  });
}

/** Origins of web pages, with commas between them. */
export function origins(): z.ZodMiniType<string> {
  return z.transform((value: unknown, context) => {
    const wrong = String(value)
      .split(",")
      .find((origin) => value !== "" && parseOrigin(origin.trim()) === undefined);
    if (wrong === undefined) return String(value);
    return fail(
      context,
      `must be a list of origins such as https://app.example.com, or *, but got ${show(wrong)}`,
    );
  });
}

/** One of some words, in any case. */
export function choice<Name extends string>(...names: readonly Name[]): z.ZodMiniType<Name> {
  return z.transform((value: unknown, context) => {
    const name = names.find((candidate) => candidate === String(value).toLowerCase());
    return name ?? fail(context, `must be one of ${names.join(", ")}, but got ${show(value)}`);
  });
}

/** A choice that also takes other words for its values. */
export function withSynonyms<Name extends string>(
  schema: z.ZodMiniType<Name>,
  synonyms: Readonly<Record<string, NoInfer<Name>>>,
): z.ZodMiniType<Name> {
  const meant = z.transform((value: unknown): unknown => {
    const word = String(value).toLowerCase();
    return Object.hasOwn(synonyms, word) ? synonyms[word] : value;
  });
  return z.pipe(meant, schema);
}

/** Refuses a value. The message follows the name of its setting. */
export function fail(context: z.core.ParsePayload, message: string): never {
  context.issues.push({ code: "custom", message, input: context.value });
  // zod discards the result. Its own `NEVER` is no function, so it could not be loaded on demand.
  return {} as never;
}

function hintOn(value: unknown): string {
  return /\d,\d/.test(String(value)) ? "; use a decimal point, not a comma" : "";
}

const NO_DEFAULT: ReadonlySet<unknown> = new Set([undefined, false, ""]);

/** Formats a setting's default as a user would type it. Returns `undefined` if it is off or empty. */
export function formatDefault(setting: { flag: string; fallback: unknown }): string | undefined {
  const { flag, fallback } = setting;
  if (NO_DEFAULT.has(fallback)) return undefined;
  if (typeof fallback === "number" && fallback > 0) {
    if (flag.endsWith("<time>")) return showTime(fallback).replace(" ", "");
    if (flag.endsWith("<size>")) return formatSize(fallback).replace(" ", "");
  }
  return String(fallback);
}

/** Formats a duration with a unit: `60 s`. */
function showTime(ms: number): string {
  if (ms > 86_400_000) return `${ms / 86_400_000} d`;
  if (ms >= 3_600_000) return `${ms / 3_600_000} h`;
  return ms >= 1000 ? `${ms / 1000} s` : `${ms} ms`;
}

function show(value: unknown): string {
  const shown = JSON.stringify(value) ?? String(value);
  return shown.length > 60 ? `${shown.slice(0, 60)}…` : shown;
}

/** The items of a comma-separated list. */
export function itemsOf(list = ""): string[] {
  return list === "" ? [] : list.split(",").map((item) => item.trim());
}
