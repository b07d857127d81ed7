/**
 * The classic query syntax of Lucene.
 *
 *   query  = ( [ AND | OR | && | || ] [ + | - | NOT | ! ] clause )*
 *   clause = [ field ":" ] ( "(" query ")" | term [ "~" edits ] | '"' phrase '"' [ "~" slop ] | "/" regexp "/" | range ) [ "^" boost ]
 *   range  = ( "[" | "{" ) end TO end ( "]" | "}" )
 *
 * A term may have the wildcards `*` and `?`, and `\` makes any character an ordinary one. As in Lucene, the operators have
 * no precedence: `AND` makes its two neighbours required.
 *
 * Source: the documentation of Lucene's package `org.apache.lucene.queryparser.classic`.
 */
import { KvsError } from "@kvs/env";
import type { Clause, GroupClause } from "./clause.ts";

/**
 * - `SEARCH_BAD_SYNTAX`: the query is not valid Lucene syntax; the message names the position. For text that users type,
 *   use the search box syntax, which accepts any input.
 */
export type SyntaxErrorCode = "SEARCH_BAD_SYNTAX";

export interface LuceneSyntaxOptions {
  /** Whether clauses without an operator must all match, or any of them. Default: `any`. */
  readonly match?: "all" | "any" | undefined;
}

/** Parsing, scoring and matching recurse once for each level. */
const DEPTH_MAX = 32;
/** Parsing takes a few milliseconds at this length. */
const CHARACTERS_MAX = 65_536;
const BOOST_MAX = 1e6;

const SPACE = /\s*/uy;
const CONJUNCTION = /(?:AND|OR)(?=[\s("]|$)|&&|\|\|/uy;
const MODIFIER = /NOT(?=[\s("]|$)|[-+!]/uy;
const TERM = /(?:[^\s+\-!():^[\]"{}~\\/]|\\.)(?:[^\s!():^[\]"{}~\\/]|\\.)*/suy;
const QUOTED = /"(?:[^"\\]|\\.)*"/suy;
const REGEXP = /\/(?:[^/\\]|\\.)*\//suy;
const RANGE_END = /(?:[^\s\]}\\]|\\.)+/suy;
const NUMBER = /\d+(?:\.\d+)?/uy;

type Occurrence = "must" | "should" | "mustNot";

/** @throws {KvsError} `SEARCH_BAD_SYNTAX`, with `position` in its details, which counts from 1. */
export function parseLuceneSyntax(text: string, options: LuceneSyntaxOptions = {}): GroupClause {
  return new Parser(text.toWellFormed(), options.match === "all" ? "must" : "should").parse();
}

class Parser {
  readonly #text: string;
  /** That of a clause without an operator. */
  readonly #usual: Occurrence;
  #at = 0;

  constructor(text: string, usual: Occurrence) {
    this.#text = text;
    this.#usual = usual;
  }

  parse(): GroupClause {
    if (this.#text.length > CHARACTERS_MAX)
      throw this.#error(`a query can have at most ${CHARACTERS_MAX} characters`, CHARACTERS_MAX);
    const group = this.#group(undefined, 0);
    if (this.#at < this.#text.length) throw this.#error('unmatched ")"');
    return group;
  }

  #group(field: string | undefined, depth: number): GroupClause {
    const parts: { occurrence: Occurrence; readonly clause: Clause }[] = [];
    while ((this.#peek() ?? ")") !== ")") {
      const start = this.#at;
      const conjunction = this.#take(CONJUNCTION);
      let occurrence = this.#usual;
      if (conjunction !== undefined) {
        const last = parts.at(-1);
        if (last === undefined)
          throw this.#error(`${conjunction} must be preceded by a term`, start);
        occurrence = conjunction === "AND" || conjunction === "&&" ? "must" : "should";
        const isKept = occurrence === "should" && this.#usual === "should";
        if (last.occurrence !== "mustNot" && !isKept) last.occurrence = occurrence;
      }
      const modifier = this.#take(MODIFIER);
      if (modifier !== undefined) occurrence = modifier === "+" ? "must" : "mustNot";
      parts.push({ occurrence, clause: this.#clause(field, depth) });
    }
    const those = (wanted: Occurrence): Clause[] =>
      parts.filter(({ occurrence }) => occurrence === wanted).map(({ clause }) => clause);
    return {
      type: "group",
      must: those("must"),
      should: those("should"),
      mustNot: those("mustNot"),
    };
  }

  #clause(outerField: string | undefined, depth: number): Clause {
    const start = this.#at;
    const name = this.#take(TERM);
    const hasField = name !== undefined && this.#skip(":");
    if (!hasField) this.#at = start;
    const clause = this.#operand(hasField ? unescaped(name) : outerField, depth);
    if (!this.#skip("^")) return clause;
    const boost = this.#number();
    if (boost === undefined || boost > BOOST_MAX)
      throw this.#error(`"^" must be followed by a number of at most ${BOOST_MAX}`);
    return { type: "boost", clause, boost };
  }

  #operand(field: string | undefined, depth: number): Clause {
    const next = this.#peek();
    const start = this.#at;
    if (next === "(") {
      if (depth === DEPTH_MAX)
        throw this.#error(`groups are nested more than ${DEPTH_MAX} levels deep`);
      this.#at++;
      const group = this.#group(field, depth + 1);
      if (!this.#skip(")")) throw this.#error('this "(" is never closed', start);
      return group;
    }
    if (next === '"') {
      const text = unescaped(this.#enclosed(QUOTED));
      const slop = this.#skip("~") ? Math.min(this.#number() ?? 0, 2 ** 30) : 0;
      return { type: "phrase", field, text, slop: Math.trunc(slop) };
    }
    if (next === "/") return { type: "regexp", field, pattern: this.#enclosed(REGEXP) };
    return next === "[" || next === "{" ? this.#range(field) : this.#term(field);
  }

  #term(field: string | undefined): Clause {
    const start = this.#at;
    const term = this.#take(TERM);
    if (term === undefined || ["AND", "OR", "NOT", "&&", "||"].includes(term)) {
      const found = term ?? this.#text[start];
      const problem =
        found === undefined
          ? "the query ends where a term is expected"
          : `expected a term, but found "${found}"; write \\${found} to search for it`;
      throw this.#error(problem, start);
    }
    if (term === "*") return field === "*" ? { type: "all" } : { type: "exists", field };
    if (/[*?]/u.test(term.replaceAll(/\\./gsu, "")))
      return { type: "wildcard", field, pattern: term };
    const text = unescaped(term);
    if (!this.#skip("~")) return { type: "word", field, text };
    const edits = this.#number() ?? 2;
    // Before Lucene 4, the number was the least similarity, from 0 to 1.
    const isSimilarity = edits > 0 && edits < 1;
    const maxEdits = isSimilarity ? (1 - edits) * Array.from(text).length : edits;
    return { type: "fuzzy", field, text, maxEdits: Math.min(Math.trunc(maxEdits), 2) };
  }

  #range(field: string | undefined): Clause {
    const start = this.#at++;
    const from = this.#rangeEnd();
    if (this.#take(/TO(?=\s)/uy) === undefined)
      throw this.#error("a range must have the form [a TO z]");
    const to = this.#rangeEnd();
    const includesTo = this.#skip("]");
    if (!includesTo && !this.#skip("}")) throw this.#error("this range is never closed", start);
    return { type: "range", field, from, to, includesFrom: this.#text[start] === "[", includesTo };
  }

  #rangeEnd(): string | undefined {
    if (this.#peek() === '"') return unescaped(this.#enclosed(QUOTED));
    const end = this.#take(RANGE_END);
    if (end === undefined)
      throw this.#error("a range must have the form [a TO z], with * for an open end");
    return end === "*" ? undefined : unescaped(end);
  }

  /** The text between a pair of quotes or slashes. */
  #enclosed(pattern: RegExp): string {
    const whole = this.#take(pattern);
    if (whole === undefined) throw this.#error(`this ${this.#peek()} is never closed`);
    return whole.slice(1, -1);
  }

  /** A number that follows without a space. */
  #number(): number | undefined {
    return /\d/u.test(this.#text[this.#at] ?? "") ? Number(this.#take(NUMBER)) : undefined;
  }

  /** The next character after any spaces. */
  #peek(): string | undefined {
    SPACE.lastIndex = this.#at;
    this.#at += SPACE.exec(this.#text)![0].length;
    return this.#text[this.#at];
  }

  #skip(character: string): boolean {
    const isNext = this.#peek() === character;
    if (isNext) this.#at++;
    return isNext;
  }

  #take(pattern: RegExp): string | undefined {
    this.#peek();
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    this.#at += found?.length ?? 0;
    return found;
  }

  #error(problem: string, at: number = this.#at): KvsError<SyntaxErrorCode> {
    const position = at + 1;
    return new KvsError("SEARCH_BAD_SYNTAX", `at character ${position} of the query: ${problem}`, {
      outcome: "none",
      details: { position },
    });
  }
}

function unescaped(text: string): string {
  return text
    .replaceAll(/\\(?:u([\da-fA-F]{4})|(.))/gsu, (_, code?: string, character?: string) =>
      code === undefined ? character! : String.fromCharCode(parseInt(code, 16)),
    )
    .toWellFormed();
}
