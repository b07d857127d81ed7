import { protocolError } from "@kvs/protocol/internal";

/** `denied` stands for requests of any kind that were refused for lack of rights. */
export const AUDIT_CATEGORIES = ["login", "admin", "write", "read", "denied"] as const;

export type AuditCategory = (typeof AUDIT_CATEGORIES)[number];

/** Asks for the records of one category. An absent member stands for all. */
export interface AuditRule {
  readonly category: AuditCategory;
  readonly database: string | undefined;
  readonly collection: string | undefined;
  readonly user: string | undefined;
}

/** What a request or an event concerns. */
export interface AuditTarget {
  readonly user: string;
  /** `undefined`: the whole server, and so every database. */
  readonly database: string | undefined;
  /** `true`: every collection, as a backup does. */
  readonly collection: string | true | undefined;
}

/** The record of a start holds the rules in full. */
export const RULES_CHARACTERS_MAX = 4096;

const RULE =
  /^\s*([a-z]+)(?:@(\*|"(?!\*")[^"]{1,64}"|[^\s/",.$*\\]{1,64})(?:\/("(?:[^"\\]|\\["\\])+"|[^\s",$*]{1,255}))?)?(?:\s+by\s+("(?:[^"\\]|\\["\\])+"|[^\s",]+))?\s*(?:,|$)/;

/**
 * Reads rules with commas between them: `CATEGORY[@DATABASE[/COLLECTION]][ by USER]`.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function parseAuditRules(text: string): AuditRule[] {
  if (text.length > RULES_CHARACTERS_MAX) {
    const message = `the audit rules must have at most ${RULES_CHARACTERS_MAX} characters, but got ${text.length}`;
    throw protocolError("BAD_OPTION", message);
  }
  const rules: AuditRule[] = [];
  for (let rest = text; rest.trim() !== "" || rules.length === 0;) {
    const [whole = "", word, database, collection, user] = RULE.exec(rest) ?? [];
    const categories = AUDIT_CATEGORIES.filter((each) => word === each || word === "all");
    if (categories.length === 0) throw badRule(rest);
    const target = {
      database: database === "*" ? undefined : unquoted(database),
      collection: unquoted(collection),
      user: unquoted(user),
    };
    for (const category of categories) rules.push({ category, ...target });
    rest = rest.slice(whole.length);
  }
  return rules;
}

function unquoted(name: string | undefined): string | undefined {
  return name?.startsWith('"') === true ? name.slice(1, -1).replaceAll(/\\(.)/g, "$1") : name;
}

/** Whether one of the rules asks for a record. */
export function isAskedFor(
  rules: readonly AuditRule[],
  category: AuditCategory,
  { user, database, collection }: AuditTarget,
): boolean {
  return rules.some(
    (rule) =>
      rule.category === category &&
      (rule.user === undefined || rule.user === user) &&
      (rule.database === undefined || database === undefined || rule.database === database) &&
      (rule.collection === undefined || collection === true || rule.collection === collection),
  );
}

function badRule(rest: string): Error {
  const shown = JSON.stringify(rest.split(",", 1)[0]!.trim().slice(0, 60));
  return protocolError(
    "BAD_OPTION",
    `invalid audit rule ${shown}; use one of ${AUDIT_CATEGORIES.join(", ")}, ` +
      'all, either alone or as in "write@shop/orders by ann"',
  );
}
