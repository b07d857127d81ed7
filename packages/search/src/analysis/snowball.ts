/** Loads a stemmer when it is first needed. `import()` would make every analysis asynchronous. Bundlers see each `require`. */
// oxlint-disable-next-line typescript/triple-slash-reference -- Nothing to import: the file declares a module that TypeScript cannot find by itself.
/// <reference path="./node-module.d.ts" />
// oxlint-disable-next-line eslint/no-restricted-imports -- It loads pure code; node-module.d.ts keeps the rest of Node out.
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);

export const SNOWBALL: Readonly<Record<SnowballLanguage, () => unknown>> = {
  danish: () => require("@orama/stemmers/danish"),
  dutch: () => require("@orama/stemmers/dutch"),
  finnish: () => require("@orama/stemmers/finnish"),
  french: () => require("@orama/stemmers/french"),
  german: () => require("@orama/stemmers/german"),
  hungarian: () => require("@orama/stemmers/hungarian"),
  italian: () => require("@orama/stemmers/italian"),
  norwegian: () => require("@orama/stemmers/norwegian"),
  portuguese: () => require("@orama/stemmers/portuguese"),
  romanian: () => require("@orama/stemmers/romanian"),
  russian: () => require("@orama/stemmers/russian"),
  spanish: () => require("@orama/stemmers/spanish"),
  swedish: () => require("@orama/stemmers/swedish"),
  turkish: () => require("@orama/stemmers/turkish"),
};

type SnowballLanguage =
  | "danish"
  | "dutch"
  | "finnish"
  | "french"
  | "german"
  | "hungarian"
  | "italian"
  | "norwegian"
  | "portuguese"
  | "romanian"
  | "russian"
  | "spanish"
  | "swedish"
  | "turkish";
