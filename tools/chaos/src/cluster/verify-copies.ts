import { type Database, type VerifyReport } from "@kvs/protocol";

/** The data of a scenario are verified by then, however busy the machine is. */
const VERIFY_MS = 300_000;

/**
 * Lets a running cluster compare its copies. The verdict must be `ok`, and each named node must be among the copies that agree,
 * because a node that the leader has forgotten would not spoil the verdict.
 *
 * @returns What is wrong.
 */
export async function verifyCopies(
  database: Pick<Database, "verify">,
  names: readonly string[],
): Promise<string[]> {
  let report: VerifyReport;
  try {
    report = await database.verify({ signal: AbortSignal.timeout(VERIFY_MS) });
  } catch (error) {
    return [`the copies cannot be compared: ${String(error)}`];
  }
  const problems = names
    .filter((name) => !report.copies.some((copy) => copy.name === name && copy.state === "agrees"))
    .map((name) => `${name} is not among the copies that agree`);
  if (report.verdict !== "ok") problems.push(`the verdict is ${report.verdict}`);
  return problems.length === 0 ? [] : [`${problems.join("; ")}: ${JSON.stringify(report)}`];
}
