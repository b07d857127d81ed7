/** Deliberate bugs of the evaluation on stored bytes, and the tests that notice them. How to add one: tools/mutants/README.md. */
const SOURCES = "packages/query/src";
const SINKS = "packages/query/test/language/stored/document-sink.slow.test.ts";

export const mutants = [
  {
    id: "stored.key-omits-missing-field",
    breaks: "documents that have one value in different fields fall into one group",
    file: `${SOURCES}/language/stored/encoded-keys.ts`,
    find: "if (at === MISSING) this.#appendKind(Kind.MISSING);",
    replace: "if (at === MISSING) return;",
    tests: { [SINKS]: "where a field is missing" },
  },
  {
    id: "stored.collected-results-come-late",
    breaks: "a $project returns the documents that it took in their pages out of order",
    file: `${SOURCES}/execution/aggregate/collecting.ts`,
    find: "if (this.#bytes > 0) yield* this.#collected();",
    replace: "if ((await next).done === true) yield* this.#collected();",
    tests: { [SINKS]: "a final" },
  },
  {
    id: "stored.slot-keeps-previous-value",
    breaks: "a document that lacks a field is grouped with the value at the previous one's offset",
    file: `${SOURCES}/language/stored/slots.ts`,
    find: "slot.at = MISSING;",
    replace: "",
    tests: { [SINKS]: "where a field is missing" },
  },
];
