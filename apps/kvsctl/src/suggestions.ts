/**
 * The "Did you mean" of an unknown command or option.
 *
 * Commander compares only letters, so it answers `schema get` with `set`, and `user remove` with
 * `revoke`. This file first looks for a command with the same meaning. Nothing is ever run in place
 * of what was typed.
 */
import { Command, type ErrorOptions } from "commander";

/** Maps the names that other programs use to the top-level commands of kvsctl. */
const OTHER_COMMANDS: ReadonlyMap<string, readonly string[]> = new Map([
  ["set", ["put"]],
  ["incr", ["increment"]],
  ["rm", ["del", "delete"]],
  ["remove", ["del", "delete"]],
  ["ls", ["scan", "find"]],
  ["list", ["scan", "find"]],
  ["query", ["find"]],
  ["select", ["find"]],
  ["dbs", ["database list"]],
  ["tables", ["collection list"]],
  ["drop", ["collection delete", "database delete"]],
  ["tail", ["watch"]],
  ["dump", ["export", "backup create"]],
  ["load", ["import"]],
  ["ping", ["stats"]],
  ["status", ["cluster status"]],
]);

/** Verbs with the same meaning. The one that most groups of commands use comes first. */
const SYNONYMS: readonly (readonly string[])[] = [
  ["create", "add", "new"],
  ["delete", "remove", "drop", "rm", "revoke"],
  ["set", "change", "update"],
  ["show", "get", "status"],
  ["list", "ls", "status"],
];

/** The commands, or groups of commands, that administer a running server and have no use for a folder. */
const SERVER_COMMANDS: readonly string[] = [
  ..."operation connection top slow-query cluster standby".split(" "),
  ..."setup whoami user role api-key tenant".split(" "),
  "backup take",
];

/** A command whose errors suggest what was meant. Its subcommands are of this class too. */
export class SuggestingCommand extends Command {
  override createCommand(name?: string): Command {
    return new SuggestingCommand(name);
  }

  override error(message: string, options?: ErrorOptions): never {
    if (/^error: unknown option '--data-dir['=]/.test(message))
      return super.error(`error: ${whyNoDataDir(this)}`, options);
    const meant = suggestionsFor(this, message, options?.code);
    if (meant.length === 0) return super.error(message, options);
    const list = [meant.slice(0, -1).join(", "), meant.at(-1)].filter(Boolean).join(" or ");
    return super.error(`${message.split("\n", 1)[0]}\n(Did you mean ${list}?)`, options);
  }
}

/** Explains why a command or a group of commands does not accept `--data-dir`. */
function whyNoDataDir(command: Command): string {
  if (command.commands.length > 0)
    return "--data-dir must follow the command, as in: kvsctl collection list --data-dir ./data";
  const path = pathOf(command);
  if (!SERVER_COMMANDS.some((name) => `${path} `.startsWith(`${name} `)))
    return `${path} uses no data directory; remove --data-dir`;
  return `${path} requires a running server; start one with kvs-server --data-dir FOLDER, and pass --url instead of --data-dir`;
}

/** Returns nothing if commander's message is to stay as it is. */
function suggestionsFor(command: Command, message: string, code?: string): readonly string[] {
  if (code === "commander.unknownOption") {
    const prefix = `${/'([^'=]*)/.exec(message)?.[1]}-`;
    return command.options.flatMap(({ long }) => (long?.startsWith(prefix) === true ? long : []));
  }
  if (code !== "commander.unknownCommand") return [];
  const [word = "", next = ""] = command.args;
  if (command.parent === null)
    return OTHER_COMMANDS.get(word) ?? matchInProgram(command, word, next).map(pathOf);
  const isMistyped = message.includes("Did you mean");
  return firstMatches(
    matchVerb(command, word),
    isMistyped ? [] : command.commands.filter((each) => isDescribedBy(each, word)),
    isMistyped ? [] : command.commands.filter(takesFile),
  ).map(pathOf);
}

/** Finds commands by a noun (`backups take`), a verb (`empty`), or both (`create-user`). */
function matchInProgram(program: Command, word: string, next: string): Command[] {
  const nouns = matchName(program, word);
  const [verb = "", ...noun] = word.split("-");
  return firstMatches(
    nouns.flatMap((group) => matchVerb(group, next)),
    nouns.map((group) => group.commands.find((each) => each.name() === "list") ?? group),
    program.commands.flatMap((group) => group.commands.filter((each) => each.name() === word)),
    matchName(program, noun.join("-")).flatMap((group) => matchVerb(group, verb)),
  );
}

function matchVerb(group: Command, word: string): Command[] {
  const synonyms = SYNONYMS.filter((verbs) => verbs.includes(word)).flat();
  return firstMatches(...[word, ...synonyms].map((verb) => matchName(group, verb)));
}

/** Finds subcommands by their name, or else by a part of it. Singular and plural are the same. */
function matchName({ commands }: Command, word: string): Command[] {
  const isWord = (name: string): boolean => singularOf(name) === singularOf(word);
  return firstMatches(
    commands.filter((each) => isWord(each.name())),
    commands.filter((each) => each.name().split("-").some(isWord)),
  );
}

function singularOf(word: string): string {
  return word.replace(/ies$/, "y").replace(/(?<=x)es$|s$/, "");
}

function isDescribedBy(command: Command, word: string): boolean {
  const description = command.description().replaceAll(/\W+/g, " ");
  return ` ${description} `.includes(` ${word.replaceAll("-", " ")} `);
}

/** An unknown word may be a file whose verb is missing, as in `backup monday.copy`. */
function takesFile(command: Command): boolean {
  return command.registeredArguments[0]?.name().startsWith("file") === true;
}

/** Returns the first list that is not empty. */
function firstMatches(...lists: Command[][]): Command[] {
  return lists.find((list) => list.length > 0) ?? [];
}

/** Returns the words that follow `kvsctl`. */
function pathOf(command: Command): string {
  const parent = command.parent!;
  return parent.parent === null ? command.name() : `${pathOf(parent)} ${command.name()}`;
}
