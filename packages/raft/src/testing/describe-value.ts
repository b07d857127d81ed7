/** Values as strings, to compare them and to show their difference. */
import { isDate } from "@kvs/codec/internal";
import { isBytes } from "@kvs/env/internal";

import { containerKindOf, contentOf } from "../service/values.ts";

/** How much of a value a message shows, and how much of that precedes the first difference. */
const EXCERPT_LENGTH = 160;
const CONTEXT_LENGTH = 60;
/** A longer string may be an encoding of many values. */
const PLAIN_STRING_LENGTH_MAX = 64;

/** Equal values give equal strings, whatever the order of their Maps, Sets and properties. */
export function describeValue(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (isBytes(value)) return `bytes(${value.join(" ")})`;
  if (isDate(value)) return `Date(${value.getTime()})`;
  const kind = containerKindOf(value);
  if (kind === undefined) return String(value);
  const children = Array.from(contentOf(kind, value).children, describeValue);
  if (kind === "array") return `[${children.join(", ")}]`;
  if (kind === "set") return `Set {${children.toSorted().join(", ")}}`;
  const pairs = children.flatMap((key, at) => (at % 2 === 0 ? `${key}: ${children[at + 1]!}` : []));
  return `${kind === "map" ? "Map " : ""}{${pairs.toSorted().join(", ")}}`;
}

/**
 * Describes what all snapshots of one state have in common. A restored machine may list its rows in
 * another order, or lay out its file differently, so order and encoded data are left out.
 */
export function describeContent(items: readonly unknown[]): string {
  return items
    .filter((item) => typeof item !== "string")
    .flatMap(leavesOf)
    .toSorted()
    .join();
}

function leavesOf(value: unknown): string[] {
  if (isBytes(value)) return [];
  if (typeof value === "string")
    return value.length > PLAIN_STRING_LENGTH_MAX ? [] : [value.split("").toSorted().join("")];
  const kind = containerKindOf(value);
  if (kind === undefined) return [describeValue(value)];
  return [...contentOf(kind, value).children].flatMap(leavesOf);
}

/** The part of a description around its first difference from another. */
export function excerptOf(text: string, other: string = text): string {
  let same = 0;
  while (same < text.length && text[same] === other[same]) same++;
  const start = text === other || same < EXCERPT_LENGTH / 2 ? 0 : same - CONTEXT_LENGTH;
  const end = start + EXCERPT_LENGTH;
  return `${start > 0 ? "…" : ""}${text.slice(start, end)}${end < text.length ? "…" : ""}`;
}
