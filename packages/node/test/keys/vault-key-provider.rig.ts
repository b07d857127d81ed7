import { expect, test } from "vitest";
import { findProgram } from "../../../../tools/toolchain/rigs.config.ts";
import { recorder, startVault } from "./key-services.ts";
import { LIFE, liveThrough } from "./vault-key-life.ts";

const VAULT = findProgram("vault");

test("a key is used, rotated, retired and sealed in a real Vault", async () => {
  expect(await liveThrough(await recorder("vault", await startVault(VAULT)))).toEqual(LIFE);
});
