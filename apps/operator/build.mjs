/** `node build.mjs FOLDER` bundles the operator and its libraries into FOLDER/kvs-operator.mjs, which is all that its image needs. */
import { join } from "node:path";
import { rolldown } from "rolldown";

const [folder] = process.argv.slice(2);
if (folder === undefined) throw new Error("name the folder: node build.mjs FOLDER");

const build = await rolldown({
  input: join(import.meta.dirname, "src/main.ts"),
  platform: "node",
  // Native add-ons that ws uses if they are installed.
  external: ["bufferutil", "utf-8-validate"],
});
await build.write({
  file: join(folder, "kvs-operator.mjs"),
  codeSplitting: false,
  keepNames: true,
});
await build.close();
