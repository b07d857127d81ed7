/** Rules for each document, and the claims of the callers that they apply to: docs/rules.md. */
import { type DocumentObject, decodeDocument, encodeDocument } from "@kvs/codec";
import { badArgument, describeGiven } from "../base/arguments.ts";
import { FOUND_LIMITS } from "./encoded.ts";
import { givenMembers } from "./query-spelling.ts";

/**
 * The rules that decide which documents of a collection a ruled caller may read and write. Their
 * filters may refer to claims as `"$$user.NAME"`, to lookups as `"$$NAME"`, and to `"$$NOW"`.
 */
export interface DocumentRules {
  /** Defines named lookups, whose values the filters can use as `"$$NAME"`. */
  readonly let?: Readonly<Record<string, RuleLookup>>;
  /**
   * A filter that selects the documents that the caller can see. Other documents appear not to
   * exist. `{}` shows all. Default: no document.
   */
  readonly read?: object | false;
  /**
   * A filter that a document must match both before and after a write. Default: no document may be
   * written.
   */
  readonly write?: object | false;
  /**
   * A filter that a new document must match, or `false` to refuse all inserts. Default: `write`.
   */
  readonly insert?: object | false;
  /**
   * A filter that a document must match before and after an update, or `false` to refuse all
   * updates. Default: `write`.
   */
  readonly update?: object | false;
  /**
   * A filter that a document must match to be deleted, or `false` to refuse all deletes. Default:
   * `write`.
   */
  readonly delete?: object | false;
  /**
   * The paths that an update may not change. An insert may set one only if its rule tests that path.
   * If it does not, a caller who may insert cannot delete a document that has the path.
   */
  readonly fixed?: readonly string[];
  /**
   * Allows `at` and `watch`, which can also show documents that were deleted before the caller got
   * access. Default: false.
   */
  readonly past?: boolean;
}

/**
 * A lookup, which collects the values of a field from the matching documents of a collection. The
 * rules of that collection do not apply to it.
 */
export interface RuleLookup {
  /** The collection to read. */
  readonly from: string;
  /** The filter that selects the documents. */
  readonly match: object;
  /** The field whose values are collected. */
  readonly field: string;
}

/** What is known of a caller, such as the payload of its JWT. */
export type Claims = Readonly<DocumentObject>;

export interface RulesAdvice {
  /**
   * The indexes that you should create. Without them, a rule or a lookup scans a whole collection.
   */
  readonly suggestedIndexes: readonly {
    readonly collection: string;
    readonly key: Readonly<Record<string, 1 | -1>>;
  }[];
  /** Warnings about what the rules may allow by mistake. */
  readonly warnings: readonly string[];
}

/** What the rules of a collection say about one document and one caller. */
export interface RulesExplanation {
  /** Whether the document exists. */
  readonly exists: boolean;
  /** Whether the caller may read the document. */
  readonly read: RuleVerdict;
  /**
   * Whether the caller may update or delete the document. An updated document must also still match
   * the rule.
   */
  readonly write: RuleVerdict;
  /**
   * Whether the caller may insert a document like this one. The verdicts `insert`, `update` and
   * `delete` are present if any of these operations has its own rule. `insert` is absent if the
   * document does not exist, because the verdict depends on its fields.
   */
  readonly insert?: RuleVerdict;
  /** Whether the caller may update the document. */
  readonly update?: RuleVerdict;
  /** Whether the caller may delete the document. */
  readonly delete?: RuleVerdict;
  /**
   * The name and value of each claim and lookup that the rules refer to. The value is `null` if it
   * is missing.
   */
  readonly variables: readonly { readonly name: string; readonly value: unknown }[];
}

export interface RuleVerdict {
  readonly isAllowed: boolean;
  /** Why access is denied. It names the first clause that fails. */
  readonly reason?: string;
}

/** Claims travel with every request. */
const CLAIMS_BYTES_MAX: number = 16 << 10;

/** A copy of the claims that their giver cannot change. @throws {KvsError} `BAD_OPTION`, `CODEC_…`. */
export function checkedClaims(given: unknown): Claims {
  if (givenMembers(given) === undefined)
    throw badArgument(
      "claims",
      `the claims must be an object such as { sub: "ada" }, but got ${describeGiven(given)}`,
    );
  const bytes = encodeDocument(given as DocumentObject);
  if (bytes.length <= CLAIMS_BYTES_MAX) return decodeDocument(bytes) as Claims;
  const message =
    `the claims are too large (${bytes.length} bytes; the limit is ${CLAIMS_BYTES_MAX}); ` +
    "store long lists in a collection, and look them up in the rules";
  throw badArgument("claims", message);
}

/** The claims that a client has sent. @throws {KvsError} `BAD_OPTION`, `CODEC_…`. */
export function decodeClaims(bytes: Uint8Array): Claims {
  return checkedClaims(decodeDocument(bytes, { ...FOUND_LIMITS, maxBytes: CLAIMS_BYTES_MAX }));
}
