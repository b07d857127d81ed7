/** Rules for each document, and the claims of the callers that they apply to: docs/rules.md. */
import { type DocumentObject, decodeDocument, encodeDocument } from "@kvs/codec";
import { badArgument, describeGiven } from "../base/arguments.ts";
import { FOUND_LIMITS } from "./encoded.ts";
import { givenMembers } from "./query-spelling.ts";

/** Which documents of a collection a ruled caller may use. Filters may name `"$$user.NAME"`, `"$$NOW"`, and the lookups as `"$$NAME"`. */
export interface DocumentRules {
  readonly let?: Readonly<Record<string, RuleLookup>>;
  /** Other documents are absent for the caller. `{}` shows all. Default: none is shown. */
  readonly read?: object | false;
  /** It must hold before and after each write. Default: none is written. */
  readonly write?: object | false;
  /** A new document must match it. `false` refuses every insert. Default: `write`. */
  readonly insert?: object | false;
  /** A document must match it before and after an update. `false` refuses every update. Default: `write`. */
  readonly update?: object | false;
  /** A document must match it to be deleted. `false` refuses every delete. Default: `write`. */
  readonly delete?: object | false;
  /** The paths that no update changes. */
  readonly fixed?: readonly string[];
  /** Whether the caller may use `at` and `watch`, which also show what was deleted before it was admitted. Default: false. */
  readonly past?: boolean;
}

/** The values of a field in the matching documents of a collection, whatever the rules of that collection say. */
export interface RuleLookup {
  readonly from: string;
  readonly match: object;
  readonly field: string;
}

/** What is known of a caller, such as the payload of its JWT. */
export type Claims = Readonly<DocumentObject>;

export interface RulesAdvice {
  /** The missing indexes without which a rule or a lookup reads a whole collection. */
  readonly suggestedIndexes: readonly {
    readonly collection: string;
    readonly key: Readonly<Record<string, 1 | -1>>;
  }[];
  readonly warnings: readonly string[];
}

/** What the rules of a collection say about one document and one caller. */
export interface RulesExplanation {
  readonly exists: boolean;
  readonly read: RuleVerdict;
  /** Whether the caller may update or delete the document. An update must also leave it within the rule. */
  readonly write: RuleVerdict;
  /** Whether the caller may insert a document like this one. The three verdicts are present if the rules have `insert`, `update` or `delete`. */
  readonly insert?: RuleVerdict;
  readonly update?: RuleVerdict;
  readonly delete?: RuleVerdict;
  /** Each claim and lookup that the rules name. A missing one has the value `null`. */
  readonly variables: readonly { readonly name: string; readonly value: unknown }[];
}

export interface RuleVerdict {
  readonly isAllowed: boolean;
  /** Why not. It names the first clause that fails. */
  readonly reason?: string;
}

/** Claims travel with every request. */
const CLAIMS_BYTES_MAX: number = 16 << 10;

/** A copy of the claims that their giver cannot change. @throws {KvsError} `BAD_OPTION`, `CODEC_…`. */
export function checkedClaims(given: unknown): Claims {
  if (givenMembers(given) === undefined)
    throw badArgument(
      "claims",
      `claims are an object such as { sub: "ada" }, not ${describeGiven(given)}`,
    );
  const bytes = encodeDocument(given as DocumentObject);
  if (bytes.length <= CLAIMS_BYTES_MAX) return decodeDocument(bytes) as Claims;
  const message = `the claims take ${bytes.length} bytes, of at most ${CLAIMS_BYTES_MAX}; keep long lists in a collection, and look them up`;
  throw badArgument("claims", message);
}

/** The claims that a client has sent. @throws {KvsError} `BAD_OPTION`, `CODEC_…`. */
export function decodeClaims(bytes: Uint8Array): Claims {
  return checkedClaims(decodeDocument(bytes, { ...FOUND_LIMITS, maxBytes: CLAIMS_BYTES_MAX }));
}
