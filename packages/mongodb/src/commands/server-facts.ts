/** The commands that describe the server. Each figure is true; what KVS does not measure is left out. */
import { DOCUMENT_MAX_BYTES } from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import type { Command, Reply } from "../command.ts";
import { memberOf } from "../hello.ts";
import type { ServerParameters } from "../parameters.ts";
import { requireAdmin } from "./catalog.ts";
import { mongoError } from "./errors.ts";
import { membersOf } from "./members.ts";

/** The release of MongoDB whose commands the gateway answers. Tools choose their commands by it. */
const RELEASE = [8, 0, 0] as const;
export const VERSION: string = RELEASE.join(".");
const LOGS: readonly string[] = ["global", "startupWarnings"];

export function buildInfo(): Reply {
  return {
    version: VERSION,
    versionArray: [...RELEASE, 0],
    modules: [],
    maxBsonObjectSize: DOCUMENT_MAX_BYTES,
    storageEngines: ["kvs"],
  };
}

/** @param maySet Whether the server has `setParameter`, and takes parameters at its start. */
export function getParameter(
  command: Command,
  parameters: ServerParameters,
  maySet: boolean,
): Reply {
  requireAdmin(command);
  const members = membersOf(command);
  const selector = members.value(command.name);
  const isAll = selector === "*" || memberOf(selector, "allParameters") === true;
  const setAt = memberOf(selector, "setAt");
  if (setAt !== undefined && setAt !== "startup" && setAt !== "runtime")
    throw mongoError("BadValue", 'setAt is "startup" or "runtime"');
  const featureCompatibilityVersion = { version: RELEASE.slice(0, 2).join(".") };
  const isSettable = (name: string): boolean => maySet && parameters.has(name);
  const found = Object.entries({ featureCompatibilityVersion, ...parameters.values }).filter(
    ([name]) => (isAll ? setAt === undefined || isSettable(name) : members.names.includes(name)),
  );
  if (found.length === 0 && !isAll) throw mongoError("InvalidOptions", "no option found to get");
  if (memberOf(selector, "showDetails") !== true) return Object.fromEntries(found);
  return Object.fromEntries(
    found.map(([name, value]) => [
      name,
      { value, settableAtRuntime: isSettable(name), settableAtStartup: isSettable(name) },
    ]),
  );
}

/** @param general The members that any command may have. All others are parameters. */
export function setParameter(
  command: Command,
  parameters: ServerParameters,
  general: readonly string[],
): Reply {
  requireAdmin(command);
  if (!command.caller.isAdministrator)
    throw mongoError("Unauthorized", 'setParameter requires the "admin" role on all databases');
  const members = membersOf(command);
  const names = members.names.slice(1).filter((name) => !general.includes(name));
  return { was: parameters.set(new Map(names.map((name) => [name, members.value(name) ?? null]))) };
}

/** The shell asks for warnings at its start. The server's log is not read through the gateway, so both logs are empty. */
export function getLog(command: Command): Reply {
  requireAdmin(command);
  const members = membersOf(command);
  const name = members.text(command.name) ?? members.missing(command.name);
  if (name === "*") return { names: LOGS };
  if (LOGS.includes(name)) return { totalLinesWritten: 0, log: [] };
  throw mongoError("OperationFailed", `there is no log named ${quote(name)}`);
}

/** @param names Of all commands. Other spellings are left out. */
export function listCommands(names: readonly string[]): Reply {
  const others = new Set(names.flatMap((name) => (/[A-Z]/u.test(name) ? name.toLowerCase() : [])));
  const listed = names.filter((name) => !others.has(name)).toSorted();
  return { commands: new Map(listed.map((name) => [name, { help: "see docs/mongodb.md" }])) };
}
