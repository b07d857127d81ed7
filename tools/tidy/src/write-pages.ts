/** `pnpm generate`: writes the parts of the manual that derive from the sources. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { ERRORS_FILE, renderErrors } from "./error-codes.ts";
import { LIMITS_FILE, renderLimits } from "./pool-tables.ts";
import { loadReference, renderReference } from "./reference-tables.ts";
import { readSourceTree } from "./source-tree.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const tree = await readSourceTree(root);
await writeFile(join(root, ERRORS_FILE), renderErrors(tree));
await writeFile(join(root, LIMITS_FILE), renderLimits(tree));
for (const [file, text] of renderReference(tree, await loadReference(root)))
  await writeFile(join(root, file), text);
