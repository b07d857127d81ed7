/** The requests that set and explain the rules of a collection. `collections` gives the stored ones. */
import {
  type DocumentObject,
  type DocumentValue,
  decodeDocument,
  encodeDocument,
} from "@kvs/codec";
import { badArgument, describeGiven } from "../base/arguments.ts";
import { type Claims, type DocumentRules, checkedClaims } from "../data/document-rules.ts";
import { Encoded, type FoundDocument } from "../data/encoded.ts";
import { givenMembers } from "../data/query-spelling.ts";
import { DOCUMENT, FLAG } from "./answer-formats.ts";
import { checkMember } from "./query-document.ts";
import { readId, writePlace } from "./request-fields.ts";
import { REPEAT_AS_CHANGED, type RequestRows, unlessChanged } from "./request-row.ts";
import type { TargetRow } from "./targets.ts";

export type RulesRequest =
  // `rules` are encoded `DocumentRules`; `undefined` removes them.
  | { readonly type: "setRules"; readonly collection: string; readonly rules: Encoded | undefined }
  | { readonly type: "adviseRules"; readonly collection: string }
  | {
      readonly type: "explainRules";
      readonly collection: string;
      readonly id: DocumentValue;
      readonly claims: Claims;
    };

export interface RulesAnswers {
  /** Whether they differed. */
  readonly setRules: boolean;
  /** `RulesAdvice`. */
  readonly adviseRules: FoundDocument | undefined;
  /** `RulesExplanation`. */
  readonly explainRules: FoundDocument | undefined;
}

/** A lookup can read any collection of its database. */
const READS_ALL: TargetRow<unknown> = {
  scope: "database",
  operation: "find",
  checkedBy: ["roles", "authorize"],
};

export const SETS_RULES: readonly [TargetRow<unknown>, ...TargetRow<unknown>[]] = [
  { scope: "collection" },
  { scope: "database", checkedBy: ["roles"] },
  READS_ALL,
];

export const RULES_ROWS: RequestRows<{ setRules: 87; adviseRules: 88; explainRules: 89 }> = {
  setRules: {
    code: 87,
    forTenants: "always", // a tenant at its quota can still close a collection
    isWrite: true,
    access: "admin",
    scope: "database",
    targets: SETS_RULES,
    audit: {
      facts: ({ rules }) => ({ removes: rules === undefined || undefined }),
      values: ({ rules }) => ({ rules }),
      result: unlessChanged,
    },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 2,
    write(frame, { collection, rules }) {
      frame.text(collection);
      frame.bytesIfAny(rules?.bytes);
    },
    read(reader) {
      const [collection, bytes] = [reader.text(), reader.bytesIfAny()];
      return { type: "setRules", collection, rules: bytes && new Encoded(bytes) };
    },
    answer: FLAG,
  },
  adviseRules: {
    code: 88,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection", operation: "find" }, READS_ALL],
    fields: 1,
    write: (frame, { collection }) => frame.text(collection),
    read: (reader) => ({ type: "adviseRules", collection: reader.text() }),
    answer: DOCUMENT,
  },
  explainRules: {
    code: 89,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection", operation: "find" }, READS_ALL],
    audit: { keys: ({ id }) => ({ id }), values: ({ id, claims }) => ({ id, claims }) },
    fields: 3,
    write(frame, request) {
      writePlace(frame, request);
      frame.bytes(encodeDocument(request.claims));
    },
    read: (reader) => ({
      type: "explainRules",
      collection: reader.text(),
      id: readId(reader),
      claims: checkedClaims(decodeDocument(reader.bytes())),
    }),
    answer: DOCUMENT,
  },
};

/**
 * The database checks the rules. This refuses only what encoding would lose: `{ owner: undefined }` would allow everything.
 *
 * @throws {KvsError} `BAD_OPTION`, `QUERY_BAD_OPERAND`, `CODEC_…`.
 */
export function encodeDocumentRules(rules: DocumentRules): Encoded {
  const members = givenMembers(rules);
  if (members === undefined) {
    const message =
      "the rules must be an object such as { read: { owner: " +
      `"$$user.sub" } }, but got ${describeGiven(rules)}`;
    throw badArgument("rules", message);
  }
  for (const [name, member] of members) {
    if (member !== undefined) checkMember(name, member);
    else if (RESTRICTING_MEMBERS.has(name))
      throw badArgument(name, `the rule "${name}" must not be undefined; set it, or omit it`);
  }
  return new Encoded(encodeDocument(rules as DocumentObject));
}

/** Omitting one of these members can allow more writes, so an unset variable must not stand for that. */
const RESTRICTING_MEMBERS: ReadonlySet<string> = new Set(["insert", "update", "delete", "fixed"]);
