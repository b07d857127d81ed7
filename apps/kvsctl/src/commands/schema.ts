import { memberOf, toJson } from "@kvs/codec/internal";
import type { JsonSchema, SchemaReport, ValidationOptions } from "@kvs/protocol";
import { CommandFailure, type Invocation, requireName } from "../invocation.ts";
import { withSource } from "../with-source.ts";
import { jsonOrFile, parseObject } from "../json-arguments.ts";

export interface SchemaFlags {
  readonly level: Required<ValidationOptions>["validationLevel"];
  readonly action: Required<ValidationOptions>["validationAction"];
}

/** Sets the schema, and prints the documents that break it. @param given JSON, or the name of a file. */
export async function setSchema(
  invocation: Invocation,
  collection: string,
  given: string,
  flags: SchemaFlags,
): Promise<void> {
  requireName(collection);
  const schema = await readSchema(given);
  const options = { validationLevel: flags.level, validationAction: flags.action };
  return withSource(invocation, async (database) => {
    const report = await database.collection(collection).setSchema(schema, options);
    await invocation.output.say(`set the schema of ${collection}`);
    await printReport(invocation, report);
  });
}

export function getSchema(invocation: Invocation, collection: string): Promise<void> {
  return withSource(invocation, async (database) => {
    const rules = await database.collection(collection).schema();
    if (rules === undefined) throw noSchema(collection);
    await invocation.output.value(rules);
  });
}

/** Prints the documents that break a schema, by default the stored one. Exit code 1 if there are any. */
export async function checkSchema(
  invocation: Invocation,
  collection: string,
  given: string | undefined,
): Promise<void> {
  requireName(collection);
  const schema = given === undefined ? undefined : await readSchema(given);
  return withSource(invocation, async (database) => {
    const report = await database.collection(collection).checkSchema(schema);
    await printReport(invocation, report);
    if (report.invalidCount > 0) process.exitCode = 1;
  });
}

export function dropSchema(invocation: Invocation, collection: string): Promise<void> {
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    if (!(await database.collection(collection).dropSchema())) throw noSchema(collection);
    await (output.isJson
      ? output.value({ dropped: true })
      : output.say(`deleted the schema of ${collection}`));
  });
}

/** Also takes a validator of MongoDB, which wraps the schema. */
async function readSchema(given: string): Promise<JsonSchema> {
  const schema = parseObject(await jsonOrFile(given), 'a schema such as {"required":["name"]}');
  const isWrapped = Object.keys(schema).length === 1;
  return ((isWrapped && memberOf(schema, "$jsonSchema")) || schema) as JsonSchema;
}

async function printReport({ output }: Invocation, report: SchemaReport): Promise<void> {
  if (output.isJson) return output.value(report);
  const { checkedCount, invalidCount, violations } = report;
  for (const { id, message } of violations) await output.line(`${toJson(id)}: ${message}`);
  const more =
    invalidCount > violations.length ? `; the first ${violations.length} are listed` : "";
  return output.line(
    `documents that violate the schema: ${invalidCount} of ${checkedCount}${more}`,
  );
}

function noSchema(collection: string): CommandFailure {
  return new CommandFailure(`${collection} has no schema`);
}
