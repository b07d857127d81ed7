import type { DocumentRules, RulesAdvice, RulesExplanation } from "../../data/document-rules.ts";

/** The calls of a collection that manage its rules. */
export interface CollectionRules<Id> {
  /**
   * Sets the access rules, which decide which documents ruled callers (such as handles from
   * `db.as`) may read and write. The call creates the collection if necessary. See docs/rules.md.
   *
   * @returns The indexes that the rules need, and warnings about what they may allow by mistake.
   * @throws {KvsError} `BAD_OPTION` and `QUERY_…` for malformed rules; `COLLECTION_DECLARED`.
   *
   * @example
   * ```ts
   * await tasks.setRules({ read: { owner: "$$user.sub" }, write: { owner: "$$user.sub" } });
   * ```
   */
  setRules(rules: DocumentRules): Promise<RulesAdvice>;
  /** Returns the rules that `setRules` has stored, or `undefined` if there are none. */
  rules(): Promise<DocumentRules | undefined>;
  /**
   * Explains whether a user with these claims may read and write a document, and names the clause
   * that denies access.
   *
   * @throws {KvsError} `BAD_OPTION` if the collection has no rules.
   */
  explainRules(id: Id, claims: object): Promise<RulesExplanation>;
  /**
   * Removes the rules, so that ruled callers (such as handles from `db.as`) can no longer access
   * the collection. Returns whether the collection had rules.
   */
  dropRules(): Promise<boolean>;
}
