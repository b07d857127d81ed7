import type { DocumentRules, RulesAdvice, RulesExplanation } from "../../data/document-rules.ts";

/** The calls of a collection that manage its rules. */
export interface CollectionRules<Id> {
  /**
   * Opens the collection to ruled callers, and creates it if it is absent: docs/rules.md.
   *
   * @returns The indexes that the rules need, and what they may allow by mistake.
   * @throws {KvsError} `BAD_OPTION` and `QUERY_…` for malformed rules; `CLUSTER_VERSION`, `COLLECTION_DECLARED`.
   */
  setRules(rules: DocumentRules): Promise<RulesAdvice>;
  rules(): Promise<DocumentRules | undefined>;
  /** Tells whether a user may read and write a document, and names the clause that fails. @throws {KvsError} `BAD_OPTION` if there are no rules. */
  explainRules(id: Id, claims: object): Promise<RulesExplanation>;
  /** Closes the collection to ruled callers. Returns whether it had rules. */
  dropRules(): Promise<boolean>;
}
