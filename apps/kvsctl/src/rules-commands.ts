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
    .description("say which documents each user may read and write");
  reading(rules.command("show <collection>"))
    .description("print the rules as JSON, which set takes")
    .action(async (name: string, _flags: object, command: Command) =>
      (await load()).showRules(invocationOf(command), name),
    );
  writing(rules.command("set <collection> <rules>"))
    .description("set the rules from JSON, a file or -, and print advice on them")
    .action(async (name: string, given: string, _flags: object, command: Command) =>
      (await load()).setRules(invocationOf(command), name, given),
    );
  writing(rules.command("delete <collection>"))
    .description("remove the rules, which closes the collection to ruled callers")
    .action(async (name: string, _flags: object, command: Command) =>
      (await load()).dropRules(invocationOf(command), name),
    );
  reading(rules.command("explain <collection> <id>"))
    .description("tell whether a user may read and write a document, and which clause fails")
    .requiredOption("--as <claims>", `the user's claims: JSON such as '{"sub":"ada"}', or a file`)
    .action(async (name: string, id: string, flags: { as: string }, command: Command) =>
      (await load()).explainRules(invocationOf(command), name, id, flags.as),
    );
}
