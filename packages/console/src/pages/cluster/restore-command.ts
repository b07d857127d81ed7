/** The command that restores a backup to the time that the user has typed. */
import type { BackupOverview } from "@kvs/protocol";
import { formatTime } from "../../ui/format.ts";

type Ranges = NonNullable<BackupOverview["window"]>["ranges"];

/** A date and a time, which are local unless they name a zone. */
const TIME = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?) ?(Z|[+-]\d\d:\d\d)?$/;

/** `NaN` for text that is no time. */
export function parseTime(text: string): number {
  const [, date, time, zone = ""] = TIME.exec(text.trim().toUpperCase()) ?? [];
  if (date === undefined) return NaN;
  // `Date` would take 30 February for a day in March.
  const isDay = new Date(date).getUTCDate() === Number(date.slice(-2));
  return isDay ? Date.parse(`${date}T${time}${zone}`) : NaN;
}

/** @param typed Empty for the newest commit. */
export function restoreCommand(
  { target = "", isEncrypted }: Pick<BackupOverview, "target" | "isEncrypted">,
  ranges: Ranges,
  typed: string,
  nowMs: number = Date.now(),
): { readonly command: string } | { readonly problem: string } {
  const isNewest = typed.trim() === "";
  const atMs = isNewest ? Infinity : parseTime(typed);
  if (Number.isNaN(atMs))
    return { problem: `Enter a time in this format: ${formatTime(ranges.at(-1)!.toMs)}.` };
  if (!isNewest && atMs > nowMs)
    return { problem: "This time is in the future. Leave the field empty for the newest commit." };
  // Nothing was committed between the newest commit and a later time, as far as the target knows.
  if (!ranges.some((range) => atMs >= range.fromMs && (atMs <= range.toMs || range.isNewest))) {
    const what = isNewest ? "The newest commit" : "This time";
    return { problem: `${what} cannot be restored. Choose a time within the restore window.` };
  }
  const at = isNewest ? "" : ` --at ${new Date(atMs).toISOString().replace(".000", "")}`;
  const key = isEncrypted === true ? " --key-file KEY_FILE" : "";
  return {
    command: `kvsctl backup restore --from ${quoted(target)}${at} --data-dir restored${key}`,
  };
}

/** As one word of a POSIX shell. */
function quoted(text: string): string {
  return /^[\w./:@-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
