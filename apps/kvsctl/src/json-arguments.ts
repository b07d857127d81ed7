/** Reads the JSON that a command is given: in a word of the command line, in a file, or on standard input. */
import { readFile } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import {
  type AnyDocument,
  type DocumentValue,
  type ReadNotes,
  fromJson,
  isDocument,
  toPlain,
} from "@kvs/codec/internal";
import { CommandFailure, callersPath, noteLosses, unreadable } from "./invocation.ts";

/** A message quotes so much of what is wrong. A file may be long. */
const QUOTED_CHARACTERS_MAX = 200;

/** @throws {CommandFailure} if the text holds no object. */
export function parseObject(text: string, wanted: string): AnyDocument {
  const value = parseJson(text, wanted);
  if (!isDocument(value)) throw unexpected(text, wanted);
  return value;
}

/** @throws {CommandFailure} if the text holds neither an object nor a list of objects. */
export function parseObjectOrList(text: string, wanted: string): AnyDocument | AnyDocument[] {
  const value = parseJson(text, wanted);
  if (isDocument(value)) return value;
  if (Array.isArray(value) && value.every((each) => isDocument(each))) return value;
  throw unexpected(text, wanted);
}

/** An object alone counts as a list of one. */
export function parseList(text: string, wanted: string): AnyDocument[] {
  return [parseObjectOrList(text, wanted)].flat();
}

/** @throws {CommandFailure} if the text holds no list of numbers. */
export function parseNumbers(text: string, wanted: string): number[] {
  const value = toPlain(parseJson(text, wanted));
  if (Array.isArray(value) && value.every((each) => typeof each === "number")) return value;
  throw unexpected(text, wanted);
}

/** The word itself if it begins as JSON does, and otherwise the text of the file that it names. */
export async function jsonOrFile(word: string): Promise<string> {
  return /^\s*[{[]/.test(word) ? word : readText(word);
}

/** Reads UTF-8, or UTF-16 with a byte order mark, which PowerShell writes. `-` is standard input. */
export async function readText(file: string): Promise<string> {
  const bytes = await (file === "-" ? buffer(process.stdin) : readFile(callersPath(file))).catch(
    (error: unknown) => {
      throw unreadable(file, error);
    },
  );
  const encoding = { fffe: "utf-16le", feff: "utf-16be" }[bytes.toString("hex", 0, 2)] ?? "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    const name = file === "-" ? "standard input" : file;
    throw new CommandFailure(`${name} is not valid text; save it as UTF-8`, { cause: error });
  }
}

function parseJson(text: string, wanted: string): DocumentValue {
  if (text.trim() === "") throw unexpected(text, wanted);
  const notes: ReadNotes = { losses: [] };
  try {
    const value = fromJson(text, notes);
    noteLosses(notes);
    return value;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const advice = text.trim().includes("\n")
      ? error.message
      : "put field names and strings in double quotes, and the whole argument in single quotes";
    const message = `invalid JSON: ${shortened(text)}; expected ${wanted}\n  ${advice}`;
    throw new CommandFailure(message, { cause: error });
  }
}

function unexpected(text: string, wanted: string): CommandFailure {
  return new CommandFailure(`expected ${wanted}, but got ${shortened(text)}`);
}

function shortened(text: string): string {
  const line = text.trim().replaceAll(/\s*\n\s*/g, " ") || "nothing";
  return line.length > QUOTED_CHARACTERS_MAX ? `${line.slice(0, QUOTED_CHARACTERS_MAX)}…` : line;
}
