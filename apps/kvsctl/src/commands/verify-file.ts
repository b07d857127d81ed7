import { createNodeEnvironment } from "@kvs/node";
import { restoreCopy } from "@kvs/txn";
import type { Invocation } from "../invocation.ts";
import { type VerifyFlags, withScratchDirectory } from "./backups.ts";
import { openBackupFile } from "./copy.ts";
import { findProblems, reportProblems } from "./offline.ts";

/** Restores a backup file into a scratch directory, and checks it as `kvsctl check` does. */
export async function verifyFile(
  invocation: Invocation,
  file: string,
  flags: Omit<VerifyFlags, "from">,
): Promise<void> {
  const source = await openBackupFile(file, "verify");
  try {
    await withScratchDirectory(flags, async (dataDir, signal) => {
      signal.addEventListener("abort", () => source.destroy(signal.reason as Error));
      await restoreCopy(createNodeEnvironment(), source, dataDir);
      signal.throwIfAborted();
      // The check cannot be canceled, so an interrupt takes effect when the check ends.
      const problems = await findProblems({ ...flags, dataDir });
      signal.throwIfAborted();
      const subject = file === "-" ? "the backup" : file;
      await reportProblems(
        invocation,
        problems,
        subject,
        "this backup is damaged, so use another one",
      );
    });
  } finally {
    source.destroy();
  }
}
