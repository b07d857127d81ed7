/**
 * Completes names at the prompt. It runs none of the user's code: a chain such as `db.collection("people").find({…}).so`
 * is followed through the calls that only make a handle, and their arguments are left out.
 */
import { type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import type { Collection } from "@kvs/protocol";
import { harmless } from "../output.ts";
import type { Evaluator } from "./evaluator.ts";
import type { ShellConnection } from "./shell-connection.ts";
import { TOPICS } from "./globals.ts";

const SAMPLE_DOCUMENTS = 100;
/** Documents that use values as names have a field for each value. */
const FIELDS_MAX = 1000;
/** The keyboard waits for a completion, so a slow server gets no longer than this. */
const PATIENCE_MS = 5000;
const COMMANDS = ["use", "show", "help", "it", "exit"];

/** The library's calls that return a handle, send nothing, and need no argument. */
const HANDLE_CALLS = new Set("find scan watch users tenants cluster operations backup".split(" "));
/** An object with one of these is the library's. An object of the user's may have a `find`, too, which must not run. */
const LIBRARY_METHODS = "createCollection savepoint getEntry findOneAndUpdate explain".split(" ");
/** The methods of a cursor that return it. */
const CHAINED = new Set(
  "filter sort skip limit project collation hint maxTimeMS comment pretty projection batchSize".split(
    " ",
  ),
);
/** The members that only servers use. */
const INTERNAL = /Raw$|^(?:constructor|executor|documents)$/;

const NAME = /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u;
/** A comment, a string that may be unfinished, a name, or any other character but a space. */
const TOKEN = /\/\/.*|"(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?|[\p{ID_Continue}$]+|\S/gu;

/** A stored name with one of these could end the string in which it is completed, and go on as code. */
const ENDS_STRING = /["'\\\n\t]/;

type Completions = [candidates: string[], typed: string];

export class Completer {
  readonly #connection: ShellConnection;
  readonly #evaluator: Evaluator;
  readonly #fields = new Map<string, readonly string[]>();

  constructor(connection: ShellConnection, evaluator: Evaluator) {
    this.#connection = connection;
    this.#evaluator = evaluator;
  }

  /** What the end of `line` could become. A failure, such as a missing right, only means that nothing is offered. */
  async complete(line: string): Promise<Completions> {
    const { promise: late, resolve } = Promise.withResolvers<undefined>();
    const timer = setTimeout(() => resolve(undefined), PATIENCE_MS);
    const found = await Promise.race([this.#candidates(line).catch(() => undefined), late]);
    clearTimeout(timer);
    const [names, typed] = found ?? [[], ""];
    const fitting = names.filter((name) => name.startsWith(typed) && harmless(name) === name);
    return [[...new Set(fitting)].filter((name) => !ENDS_STRING.test(name)).toSorted(), typed];
  }

  /** The next completion samples again, because an input may have changed the data. */
  forget(): void {
    this.#fields.clear();
  }

  async #candidates(line: string): Promise<Completions> {
    const [, command, argument = ""] = /^\s*(use|show)\s+(\S*)$/.exec(line) ?? [];
    if (command === "show") return [[...TOPICS], argument];
    if (command === "use") return [await this.#connection.database.databases(), argument];
    const tokens: string[] = line.match(TOKEN) ?? [];
    const last = tokens.at(-1) ?? "";
    if (/^(?:"(?:\\.|[^"\\])*|'(?:\\.|[^'\\])*)$/.test(last))
      return this.#inString(tokens.slice(0, -1), last.slice(1));
    const typed = NAME.test(last) && line.endsWith(last) ? tokens.pop()! : "";
    return [await this.#namesAfter(tokens, typed !== ""), typed];
  }

  async #namesAfter(tokens: readonly string[], isBegun: boolean): Promise<string[]> {
    const last = tokens.at(-1);
    if (last === ".") return this.#members(tokens.slice(0, -1));
    const isKey = (last === "{" || last === ",") && tokens[openBrackets(tokens)[0] ?? -1] === "{";
    if (isKey) return (await this.#fieldsAround(tokens)).filter((path) => NAME.test(path));
    if (!isBegun) return [];
    return [...this.#evaluator.globalNames(), ...(last === undefined ? COMMANDS : [])];
  }

  async #inString(before: readonly string[], typed: string): Promise<Completions> {
    if (
      /^(?:(?:rename|change|get)?[cC]ollection|from|into|\$out)[(:]$/.test(
        before.slice(-2).join(""),
      )
    )
      return [await this.#collectionNames(), typed];
    const fields = await this.#fieldsAround(before);
    return [typed.startsWith("$") ? fields.map((path) => `$${path}`) : [...fields], typed];
  }

  async #members(tokens: readonly string[]): Promise<string[]> {
    const value = (await this.#follow(tokens)).at(-1);
    if (value !== this.#connection.database) return namesOf(value);
    const collections = await this.#collectionNames().catch(() => []);
    return [...namesOf(value), ...collections.filter((name) => NAME.test(name))];
  }

  async #collectionNames(): Promise<string[]> {
    return (await this.#connection.database.collections()).map(({ name }) => name);
  }

  /** The fields of the collection whose method the innermost open call is. */
  async #fieldsAround(tokens: readonly string[]): Promise<readonly string[]> {
    for (const at of openBrackets(tokens)) {
      if (tokens[at] !== "(" || tokens[at - 2] !== ".") continue;
      const collection = (await this.#follow(tokens.slice(0, at - 2))).findLast(isCollection);
      if (collection === undefined) continue;
      const fields = this.#fields.get(collection.name) ?? (await sampleFields(collection));
      this.#fields.set(collection.name, fields);
      return fields;
    }
    return [];
  }

  /** The values along the chain with which the tokens end; none if they end otherwise. */
  async #follow(tokens: readonly string[]): Promise<unknown[]> {
    const [root, ...links] = chainOf(tokens);
    if (root === undefined || root.call !== undefined) return [];
    if (!this.#evaluator.globalNames().includes(root.name)) return [];
    const values = [(await this.#evaluator.evaluate(root.name)).value];
    for (const link of links) values.push(stepOf(values.at(-1), link));
    return values;
  }
}

/** A name in a chain, and the tokens of its arguments if it is called. */
interface Link {
  readonly name: string;
  readonly call: readonly string[] | undefined;
}

function chainOf(tokens: readonly string[]): Link[] {
  const links: Link[] = [];
  for (let end = tokens.length; ;) {
    const opening = tokens[end - 1] === ")" ? openBrackets(tokens.slice(0, end - 1))[0] : undefined;
    const at = (opening ?? end) - 1;
    const name = tokens[at] ?? "";
    if (!NAME.test(name)) return [];
    links.unshift({
      name,
      call: opening === undefined ? undefined : tokens.slice(opening + 1, end - 1),
    });
    if (tokens[at - 1] !== ".") return links;
    end = at - 1;
  }
}

/** The places of the brackets that are not closed, the innermost first. */
function openBrackets(tokens: readonly string[]): number[] {
  const open: number[] = [];
  for (const [at, token] of tokens.entries()) {
    if (/^[([{]$/.test(token)) open.unshift(at);
    else if (/^[)\]}]$/.test(token)) open.shift();
  }
  return open;
}

function stepOf(value: unknown, { name, call }: Link): unknown {
  const owner = value as Record<string, (...values: unknown[]) => unknown> | null | undefined;
  if (call === undefined) return owner?.[name];
  if (!LIBRARY_METHODS.some((method) => typeof owner?.[method] === "function")) return undefined;
  if (CHAINED.has(name)) return value;
  if (name === "collection" || name === "getCollection")
    return owner![name]?.((call[0] ?? "").slice(1, -1) || "any");
  if (name === "aggregate") return owner![name]!([]);
  return HANDLE_CALLS.has(name) ? owner![name]!() : undefined;
}

/** Leaves out the methods that only advise on a misnamed call, which all are one function under many names. */
function namesOf(value: unknown): string[] {
  const names: string[] = [];
  let owner: unknown = value === undefined || value === null ? null : Object(value);
  for (; owner !== null && owner !== Object.prototype; owner = Object.getPrototypeOf(owner)) {
    for (const name of Object.getOwnPropertyNames(owner)) {
      const { value: member, enumerable } = Object.getOwnPropertyDescriptor(owner, name)!;
      const isAdvice = !enumerable && typeof member === "function" && /^value\b/.test(member.name);
      if (NAME.test(name) && !INTERNAL.test(name) && !isAdvice) names.push(name);
    }
  }
  return names;
}

function isCollection(value: unknown): value is Collection<object> {
  return typeof (value as Partial<Collection<object>> | undefined)?.findOneAndUpdate === "function";
}

/** The paths in the first documents, also those within lists. */
async function sampleFields(collection: Collection<object>): Promise<string[]> {
  const paths = new Set<string>();
  const note = (value: DocumentValue, prefix: string): void => {
    if (Array.isArray(value)) for (const each of value) note(each, prefix);
    for (const [name, member] of isDocument(value) ? entriesOf(value) : []) {
      if (paths.size < FIELDS_MAX) paths.add(prefix + name);
      note(member, `${prefix}${name}.`);
    }
  };
  for await (const document of collection.find({ limit: SAMPLE_DOCUMENTS })) note(document, "");
  return [...paths];
}
