import {
  type DocumentValue,
  MemberNames,
  decodeExact,
  entriesIn,
  isDocument,
  memberOf,
  toJson,
} from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import {
  type Claims,
  type DocumentRules,
  KnownOptions,
  type RuleLookup,
  badArgument,
  checkCollectionName,
} from "@kvs/protocol/internal";
import { type DocumentPath, parsePath } from "../document-path.ts";
import { type FilterNode, fieldsOf } from "../filter/filter-node.ts";
import { isArray } from "../filter/value-kind.ts";
import { showValue } from "../show-value.ts";
import { type LookupUse, lookupUsesIn } from "./lookup-uses.ts";
import { type Binding, CLAIM_PREFIX, NOTHING, RuleFilter, joined } from "./rule-filter.ts";

/** Each request binds the rules, and runs their lookups. */
const RULES_BYTES_MAX: number = 16 << 10;
const LOOKUPS_MAX = 8;
const RULES: KnownOptions<DocumentRules> = new KnownOptions("setRules", {
  let: true,
  read: true,
  write: true,
  insert: true,
  update: true,
  delete: true,
  fixed: true,
  past: true,
});
const LOOKUP: KnownOptions<RuleLookup> = new KnownOptions("a lookup", {
  from: true,
  match: true,
  field: true,
});

/** The kinds of writes. Each can have a rule of its own, which overrides `write`. */
export const OPERATIONS = ["insert", "update", "delete"] as const;
export type Operation = (typeof OPERATIONS)[number];

/** Who makes a request, and when. */
export interface Caller {
  readonly claims: Claims;
  /** The value of `$$NOW`, in milliseconds since 1970. */
  readonly nowMs: number;
}

export interface Rule {
  /** The member of `DocumentRules` that it comes from. */
  readonly name: "read" | "write" | Operation;
  /** `undefined` allows nothing: the rule is absent or `false`. */
  readonly clauses: readonly Clause[] | undefined;
  readonly isFalse: boolean;
}

export interface Lookup {
  /** With its `$$`. */
  readonly name: string;
  readonly from: string;
  readonly match: RuleFilter;
  readonly field: DocumentPath;
}

/** One member of a rule. All must hold. */
export interface Clause {
  /** As it was written. */
  readonly text: string;
  readonly filter: RuleFilter;
}

/** `DocumentRules`, checked and parsed. */
export class CompiledRules {
  readonly fixed: readonly DocumentPath[];
  readonly hasPast: boolean;
  /** The members of a document that the rules test or fix. */
  readonly names: MemberNames;
  /** Those that the rule `read` needs, and those that any rule needs. */
  readonly lookups: Readonly<Record<"read" | "write", readonly Lookup[]>>;
  /** Whether `insert`, `update` or `delete` is given. */
  readonly hasOperationRules: boolean;
  readonly #rules: Readonly<Record<"read" | Operation, Rule>>;

  /** @throws {KvsError} `BAD_OPTION`, `QUERY_…`, `CODEC_…`. */
  constructor(encoded: Uint8Array) {
    if (encoded.length > RULES_BYTES_MAX)
      throw badArgument(
        "rules",
        `the rules take ${encoded.length} bytes, but the limit is ${RULES_BYTES_MAX}; ` +
          "store long lists in a collection, and read them with a lookup",
      );
    const given = Object.fromEntries(membersOf(decodeExact(encoded), "rules", "{ read: {} }"));
    const { let: named = {}, fixed = [], past = false } = RULES.read(given) as typeof given;
    const all = membersOf(named, "let", "{ teams: { from, match, field } }").map(lookupOf);
    if (all.length > LOOKUPS_MAX)
      throw badArgument(
        "let",
        `rules can have at most ${LOOKUPS_MAX} lookups, but got ${all.length}`,
      );
    this.fixed = fixedPaths(fixed);
    if (typeof past !== "boolean")
      throw badArgument("past", `"past" must be true or false, but got ${showValue(past)}`);
    const names = all.map(({ name }) => name);
    const read = ruleOf("read", given["read"], names);
    const write = ruleOf("write", given["write"], names);
    const orWrite = (name: Operation): Rule =>
      given[name] === undefined ? write : ruleOf(name, given[name], names);
    this.#rules = {
      read,
      insert: orWrite("insert"),
      update: orWrite("update"),
      delete: orWrite("delete"),
    };
    this.hasOperationRules = OPERATIONS.some((name) => given[name] !== undefined);
    this.hasPast = past;
    const tested = this.clauses.flatMap(({ filter }) => Array.from(fieldsOf(filter.template)));
    this.names = new MemberNames(new Set([...tested, ...this.fixed.map((path) => path.names[0]!)]));
    const usedBy = (clauses: readonly Clause[]): Lookup[] =>
      all.filter(({ name }) => clauses.some(({ filter }) => filter.variables.includes(name)));
    this.lookups = { read: usedBy(read.clauses ?? []), write: usedBy(this.clauses) };
  }

  /** The clauses of all rules that apply. */
  get clauses(): readonly Clause[] {
    return [...new Set(Object.values(this.#rules))].flatMap(({ clauses }) => clauses ?? []);
  }

  /** Whether the passing of time can change what a caller may read. */
  get readsTime(): boolean {
    return (
      this.#rules.read.clauses?.some(({ filter }) => filter.usesTime) === true ||
      this.lookups.read.some(({ match }) => match.usesTime)
    );
  }

  /** The rule that decides a read or an operation. */
  ruleFor(action: "read" | Operation): Rule {
    return this.#rules[action];
  }

  /** Matches the documents that a caller may read. @param lookup Leaves out the clauses that do not use it. */
  readFilter(binding: Binding, lookup?: string): FilterNode {
    const clauses = this.#rules.read.clauses?.filter(
      ({ filter }) => lookup === undefined || filter.variables.includes(lookup),
    );
    return joined("and", clauses?.map(({ filter }) => filter.bind(binding)) ?? [NOTHING]);
  }

  /** How the rule `read`, or for a write every rule, uses a lookup. */
  usesOf(lookup: string, use: "read" | "write"): LookupUse[] {
    const clauses = use === "read" ? (this.#rules.read.clauses ?? []) : this.clauses;
    const names = this.lookups.write.map(({ name }) => name);
    return clauses.flatMap(({ filter }) => lookupUsesIn(filter, lookup, names));
  }
}

/** @param lookups Their values by their names. One that is unknown is absent. */
export function bindingOf(
  { claims, nowMs }: Caller,
  lookups?: ReadonlyMap<string, DocumentValue>,
): Binding {
  return {
    nowMs,
    valueFor: (name) =>
      name.startsWith(CLAIM_PREFIX)
        ? claimAt(claims, name.slice(CLAIM_PREFIX.length))
        : lookups?.get(name),
  };
}

/** The filter of a lookup; `undefined` if a claim is missing. A part of its values would let a `$nin` allow too much. */
export function lookupFilter({ match }: Lookup, caller: Caller): FilterNode | undefined {
  const binding = bindingOf(caller);
  return match.isKnown(binding) ? match.bind(binding) : undefined;
}

/**
 * Some issuers name claims by URLs, so a dot may be a part of a name. The path is first tried as a
 * whole, and then cut at each dot from the left.
 */
function claimAt(claims: DocumentValue | undefined, path: string): DocumentValue | undefined {
  if (!isDocument(claims)) return undefined;
  let value = memberOf(claims, path);
  for (let dot = path.indexOf("."); value === undefined && dot >= 0;) {
    value = claimAt(memberOf(claims, path.slice(0, dot)), path.slice(dot + 1));
    dot = path.indexOf(".", dot + 1);
  }
  return value;
}

function fixedPaths(fixed: DocumentValue): DocumentPath[] {
  if (isArray(fixed) && fixed.every((path) => typeof path === "string"))
    return fixed.map((path) => parsePath(path, "fixed"));
  throw badArgument(
    "fixed",
    `"fixed" must be an array of paths such as ["owner"], but got ${showValue(fixed)}`,
  );
}

function ruleOf(
  name: Rule["name"],
  given: DocumentValue | undefined,
  lookups: readonly string[],
): Rule {
  const isFalse = given === false;
  return { name, isFalse, clauses: isFalse ? undefined : clausesOf(given, name, lookups) };
}

function clausesOf(
  rule: DocumentValue | undefined,
  at: string,
  lookups: readonly string[],
): Clause[] | undefined {
  if (rule === undefined) return undefined;
  return membersOf(rule, at, '{ owner: "$$user.sub" }, or {} for all documents').flatMap(
    ([name, operand]) => {
      const clause = new Map([[name, operand]]);
      const filter = new RuleFilter(clause, at, lookups);
      if (name !== "$and") return { text: toJson(clause), filter };
      return (operand as DocumentValue[]).flatMap((each) => clausesOf(each, at, lookups)!);
    },
  );
}

function lookupOf([name, given]: readonly [string, DocumentValue]): Lookup {
  if (name === "user" || !/^\p{L}[\p{L}\d_]*$/u.test(name))
    throw badArgument(
      "let",
      `invalid lookup name ${quote(name)}: it must start with a letter, ` +
        'contain only letters, digits and "_", and not be "user"',
    );
  const [at, example] = [
    `let.${name}`,
    '{ from: "members", match: { user: "$$user.sub" }, field: "team" }',
  ];
  const { from, match, field } = LOOKUP.read(
    Object.fromEntries(membersOf(given, at, example)) as never,
  );
  if (typeof from !== "string" || !isDocument(match) || typeof field !== "string")
    throw badArgument("let", `${at} must have "from", "match" and "field", as in ${example}`);
  checkCollectionName(from);
  return {
    name: `$$${name}`,
    from,
    match: new RuleFilter(match, `${at}.match`, []),
    field: parsePath(field, `${at}.field`),
  };
}

function membersOf(value: DocumentValue, at: string, example: string): [string, DocumentValue][] {
  if (isDocument(value)) return entriesIn(value);
  throw badArgument(
    at,
    `"${at}" must be an object, but got ${showValue(value)}; for example, use ${example}`,
  );
}
