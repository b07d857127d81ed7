import { expect, test } from "vitest";
import * as api from "../src/index.ts";
import * as wired from "../wiring/index.ts";

test("the package exports these names", () => {
  expect(Object.keys(wired).toSorted()).toMatchInlineSnapshot(`
    [
      "Binary",
      "Decimal128",
      "Double",
      "Long",
      "MaxKey",
      "MinKey",
      "ObjectId",
      "RegularExpression",
      "Timestamp",
      "UUID",
      "fileKeyProvider",
      "identifyFile",
      "keyProvider",
      "open",
      "openEngine",
      "openWith",
    ]
  `);
});

test("its engine exports these names", () => {
  expect(Object.keys(api).toSorted()).toMatchInlineSnapshot(`
    [
      "ChangeDescriber",
      "DatabaseEngine",
      "DeletionNames",
      "DocumentSorter",
      "FILTER_DEPTH_MAX",
      "FILTER_TESTS_MAX",
      "FILTER_VALUES_MAX",
      "KeyFollower",
      "KeyValueView",
      "LocalDatabase",
      "LongWorkSteps",
      "PATH_MAX_CHARACTERS",
      "PATH_NAMES_MAX",
      "PROJECTION_FIELDS_MAX",
      "REGEX_INSTRUCTIONS_MAX",
      "REGEX_PATTERN_MAX",
      "REGEX_WORK_MAX",
      "SORT_FIELDS_MAX",
      "SORT_MAX_BYTES",
      "TopK",
      "applyProjection",
      "checkIndexes",
      "checkSomeIndexes",
      "compareDocuments",
      "compareSortKeys",
      "compileFilter",
      "describePosition",
      "engineDependenciesOf",
      "enginePartsOf",
      "indexAdvice",
      "isStandalone",
      "noteStandalone",
      "openDatabase",
      "openEngine",
      "parseFilter",
      "parsePath",
      "parseProjection",
      "parseSort",
      "removeStandaloneNote",
      "sortKeyOf",
      "takeProgramFork",
      "valuesAt",
      "versionOfToken",
    ]
  `);
});
