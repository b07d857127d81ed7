import type { Command } from "commander";
import type * as Commands from "./commands/rules.ts";
import type { Invocation } from "./invocation.ts";
import { reading, writing } from "./options.ts";

const load = (): Promise<typeof Commands> => import("./commands/rules.ts");

/** `kvsctl rules show`, `set`, `delete` and `explain`. */
export function addRulesCommands(
  program: Command,
  invocationOf: (command: Command) => Invocation,
): void {
  const rules = program
    .command("rules")
    .description("manage the rules for which documents each user may read and write");
  reading(rules.command("show <collection>"))
    .description("print a collection's rules as JSON, in the format that `rules set` accepts")
    .action(async (name: string, _flags: object, command: Command) =>
      (await load()).showRules(invocationOf(command), name),
    );
  writing(rules.command("set <collection> <rules>"))
    .description(
      "set a collection's rules from JSON, a file or standard input (-), and print warnings and suggested indexes",
    )
    .action(async (name: string, given: string, _flags: object, command: Command) =>
      (await load()).setRules(invocationOf(command), name, given),
    );
  writing(rules.command("delete <collection>"))
    .description(
      "delete a collection's rules, so that users who are subject to rules can no longer access it",
    )
    .action(async (name: string, _flags: object, command: Command) =>
      (await load()).dropRules(invocationOf(command), name),
    );
  reading(rules.command("explain <collection> <id>"))
    .description(
      "show whether a user may read and write a document, and which clause denies access",
    )
    .requiredOption(
      "--as <claims>",
      `use these claims for the user: JSON such as '{"sub":"ada"}', or a file`,
    )
    .action(async (name: string, id: string, flags: { as: string }, command: Command) =>
      (await load()).explainRules(invocationOf(command), name, id, flags.as),
    );
}
