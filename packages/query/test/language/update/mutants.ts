/** Deliberate bugs of updates, and the tests that notice them. How to add one: tools/mutants/README.md. */
const SOURCE = "packages/query/src/language/update";
const MEANING = "packages/query/test/language/update/compile-update.test.ts";

export const mutants = [
  {
    id: "query.update-changes-id",
    breaks: "operators change or remove the _id of a document",
    file: `${SOURCE}/operator-update.ts`,
    find: 'if (this.#tree.children.has("_id"))',
    replace: "if (false)",
    tests: { [MEANING]: "fails on a document that it does not fit" },
  },
  {
    id: "query.update-pulls-undefined",
    breaks: "$pullAll takes undefined for null, or for no condition",
    file: `${SOURCE}/array-operators.ts`,
    find: "  refuseUndefined(value, operand.at);\n",
    replace: "",
    tests: { [MEANING]: "is refused before a document is seen" },
  },
  {
    id: "query.update-pads-too-far",
    breaks: "the second new element of an array is padded from the old end",
    file: `${SOURCE}/tree-walk.ts`,
    find: "rewrite.fill(NULL, position - count);",
    replace: "rewrite.fill(NULL, position - walk.count);",
    tests: { [MEANING]: "an array is padded once for several positions" },
  },
  {
    id: "query.update-hides-members",
    breaks: "a pipeline does not see the members that it reads through $$ROOT",
    file: `${SOURCE}/pipeline-update.ts`,
    find: 'return value !== "$$ROOT" && ',
    replace: "return ",
    tests: { [MEANING]: "a pipeline sees all members in" },
  },
  {
    id: "query.update-never-pauses",
    breaks: "an update of a long document holds up all other requests",
    file: `${SOURCE}/effort.ts`,
    find: "return this.context.turns.wait();",
    replace: "return undefined;",
    tests: {
      "packages/query/test/language/update/effort.slow.test.ts":
        "is passed over and extended in turns",
    },
  },
];
