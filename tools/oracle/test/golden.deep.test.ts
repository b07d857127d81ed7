import { test } from "vitest";
import { KIND_NAMES } from "../src/draw-scenario.ts";
import { expectGoldenAnswers } from "./golden-answers.ts";

test.each(KIND_NAMES)("KVS gives MongoDB's recorded answers without shortcuts: %s", (kind) =>
  expectGoldenAnswers(kind, ["all"]),
);
