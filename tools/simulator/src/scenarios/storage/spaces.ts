import { type PlannedMutation } from "./modelled-store.ts";

/** Neighbouring spaces. The prefix of the last one ends with ff, so a shorter key follows it. */
const GROUP_SPACES = 3;

/** The four bytes that the keys of the n-th space begin with. They lie among the other keys. */
export function prefixOf(space: number): Uint8Array {
  const digits = Math.floor(space / GROUP_SPACES)
    .toString(36)
    .padStart(3, "0");
  const last = 0x100 - GROUP_SPACES + (space % GROUP_SPACES);
  return Uint8Array.of(...Array.from(digits, (digit) => digit.charCodeAt(0)), last);
}

/** The same mutation in a space of the main tree. */
export function inSpace(space: number, { key, bytes }: PlannedMutation): PlannedMutation {
  return { key: Uint8Array.of(...prefixOf(space), ...key), ...(bytes !== undefined && { bytes }) };
}
