/** Lists and objects in fields of CSV: in JSON, as an export writes them, or as Python prints them, as pandas does. */
import { type DocumentValue, type ReadNotes, UnfitValue, fromJson } from "@kvs/codec/internal";

/** A string in either kind of quotes, or one of Python's constants. */
const PYTHON_TOKEN = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\b(?:True|False|None)\b/g;
const CONSTANTS: Readonly<Record<string, string>> = { True: "true", False: "false", None: "null" };

/** The value of a field; `undefined` if it is no JSON. @throws {UnfitValue} as `fromJson`. */
export function readJsonField(field: string, notes: ReadNotes): DocumentValue | undefined {
  const value = attempt(field, notes);
  return value === undefined ? attempt(field.replaceAll(PYTHON_TOKEN, asJson), notes) : value;
}

/** Whether a field has the brackets of a list or an object. */
export function hasBrackets(field: string): boolean {
  return /^(?:\[[^]*\]|\{[^]*\})$/.test(field);
}

/** Whether a field is a list or an object, and no text such as `[removed]`. */
export function isListOrObject(field: string): boolean {
  try {
    return hasBrackets(field) && readJsonField(field, { losses: [] }) !== undefined;
  } catch (error) {
    if (error instanceof UnfitValue) return false;
    throw error;
  }
}

function attempt(text: string, notes: ReadNotes): DocumentValue | undefined {
  try {
    return fromJson(text, notes);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function asJson(token: string): string {
  const inner = token.slice(1, -1).replaceAll(/\\x([\da-f]{2})|\\.|"/g, (found, hex?: string) => {
    if (hex !== undefined) return `\\u00${hex}`;
    if (found === '"') return '\\"';
    return found === "\\'" ? "'" : found;
  });
  return CONSTANTS[token] ?? `"${inner}"`;
}
