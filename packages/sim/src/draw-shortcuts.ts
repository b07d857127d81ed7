import { type Random, type ShortcutName, shortcutNames } from "@kvs/env/internal";

/**
 * The shortcuts that are off in one run. Half of the runs have none off, as in production. An eighth have all off, and in
 * the others each is off by the toss of a coin.
 *
 * It takes no number from `random`, and each shortcut has a stream of its own. So a new shortcut changes no other choice.
 */
export function drawShortcutsOff(random: Random): ShortcutName[] {
  const shortcuts = random.split("shortcuts");
  if (shortcuts.chance(1 / 2)) return [];
  if (shortcuts.chance(1 / 4)) return shortcutNames();
  return shortcutNames().filter((name) => shortcuts.split(name).chance(1 / 2));
}
