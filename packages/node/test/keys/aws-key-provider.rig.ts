import { findLibrary, findProgram } from "../../../../tools/toolchain/rigs.config.ts";
import { testAwsKeys } from "./aws-key-cases.ts";
import { startMoto } from "./key-services.ts";

const MOTO = findProgram("moto_server");
const SDK_DIR = process.env["AWS_SDK_DIR"] ?? findLibrary("@aws-sdk/client-kms", "3");

testAwsKeys(
  async () => SDK_DIR,
  () => startMoto(MOTO),
);
