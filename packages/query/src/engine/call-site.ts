/** Frames of one look: a call passes some fifteen of ours, and a user's helper or two. */
const FRAMES_MAX = 40;
/** Folders of a package that hold code of ours; tests beside them are users. */
const OURS = /^(?:src|wiring|dist)\//u;
/** Its path, and its line and column. Loaders put a query between them. */
const FILE_URL = /^file:\/\/([^?]*).*(:\d+:\d+)$/u;

/**
 * Notes the stack of the call that is going on, and returns a function that gives its `userPlaceIn`.
 *
 * The engine turns a stack into text when that is first read, which takes several times as long as to note it. Every wait
 * for a lock notes its site, and only a deadlock reads one.
 */
export function userCallSite(): () => string | undefined {
  const engine = Error as unknown as { stackTraceLimit?: number };
  const before = engine.stackTraceLimit;
  engine.stackTraceLimit = FRAMES_MAX;
  const error = new Error("where");
  if (before === undefined) delete engine.stackTraceLimit;
  else engine.stackTraceLimit = before;
  return () => userPlaceIn(error.stack ?? "");
}

/**
 * The innermost place of a stack that is not in these packages, such as `/app/transfer.ts:12:14`. The stack begins in this file.
 *
 * @returns `undefined` if nobody else is on the stack, or if a program has bundled these packages with its own code.
 */
export function userPlaceIn(stack: string): string | undefined {
  const places = Array.from(stack.matchAll(/^ +at (?:.*\()?(.*:\d+:\d+)\)?$/gmu), ([, place]) =>
    place!.replace(/^async /u, "").replace(FILE_URL, "$1$2"),
  );
  const [own = "", ...others] = places.filter((place) => !place.startsWith("node:"));
  const bundle = /^.*[/\\]kvsdb[/\\]dist[/\\]/u.exec(own)?.[0];
  if (bundle !== undefined) return others.find((place) => !place.startsWith(bundle));
  const packages = /^(.*\/)query\/(?:dist\/)?src\//u.exec(own)?.[1];
  return packages && others.find((place) => !isOurs(place, packages));
}

function isOurs(place: string, packages: string): boolean {
  if (!place.startsWith(packages)) return false;
  const inPackage = place.slice(packages.length);
  return OURS.test(inPackage.slice(inPackage.indexOf("/") + 1));
}
