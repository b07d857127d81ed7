import { expect, test } from "vitest";
import * as api from "../src/index.ts";

test("the package exports these names", () => {
  expect(Object.keys(api).toSorted()).toMatchInlineSnapshot(`
    [
      "ClientTlsFiles",
      "FileWatch",
      "IS_WINDOWS",
      "TlsFiles",
      "canonicalPath",
      "createNodeEnvironment",
      "createStderrTrace",
      "createThreadedCompressors",
      "createThreadedNetwork",
      "fileKeyProvider",
      "followLinks",
      "keyProvider",
      "newMasterKeyLine",
      "parseKeySource",
      "processStatusBytes",
      "readKeyFile",
      "renameFile",
      "variableKeyProvider",
      "withoutLinks",
    ]
  `);
});
