/**
 * The JSON Schema for a schema of zod, Valibot, ArkType or another library, through the interface
 * Standard JSON Schema. The program's own copy of the library does the work. KVS adds the types that
 * JSON lacks, and corrects the result where it would refuse a value that the library outputs.
 */
import { badArgument } from "../base/arguments.ts";
import { type ArkTypeNode, convertArkType } from "./arktype-schema.ts";
import type { Convert, Keywords } from "./json-schema.ts";
import { convertValibot } from "./valibot-schema.ts";
import { convertZod } from "./zod-schema.ts";

/** A schema of zod 4, or of another library that implements Standard Schema and Standard JSON Schema. */
export interface StandardSchema<T = unknown> {
  readonly "~standard": {
    readonly vendor: string;
    readonly types?: { readonly output: T } | undefined;
  };
}

/** What a schema takes, before its defaults and transforms. */
export type InputOf<Schema> = Schema extends {
  readonly "~standard": { readonly types?: { readonly input: infer T } | undefined };
}
  ? T
  : unknown;

interface Converter {
  readonly jsonSchema?: {
    output(options: { target: string; libraryOptions: object | undefined }): Keywords;
  };
}

export function isStandardSchema(schema: unknown): schema is StandardSchema {
  return (
    (typeof schema === "object" || typeof schema === "function") &&
    schema !== null &&
    "~standard" in schema
  );
}

/**
 * Describes what the schema outputs, since that is what gets stored and read.
 *
 * @throws {KvsError} `BAD_OPTION` for a type that the database cannot check.
 */
export function deriveSchema(schema: StandardSchema): Keywords {
  const { vendor } = schema["~standard"];
  const convert = converterOf(schema);
  try {
    if (vendor === "zod") return convertZod(convert);
    if (vendor === "valibot") return convertValibot(convert);
    return vendor === "arktype" ? convertArkType(convert, schema as ArkTypeNode) : convert();
  } catch (error) {
    throw badArgument(
      "schema",
      `this schema cannot be converted to JSON Schema: ${(error as Error).message}`,
    );
  }
}

/** @throws {KvsError} `BAD_OPTION` if the schema does not implement Standard JSON Schema. */
export function converterOf({ "~standard": standard }: StandardSchema): Convert {
  const { jsonSchema } = standard as Converter;
  if (jsonSchema === undefined) {
    const message =
      standard.vendor === "valibot"
        ? 'this schema cannot be converted to JSON Schema; wrap it in toStandardJsonSchema from "@valibot/to-json-schema"'
        : "this schema cannot be converted to JSON Schema; " +
          'use version 4 of "zod" (not "zod/mini"), or pass a JSON Schema';
    throw badArgument("schema", message);
  }
  return (libraryOptions) => jsonSchema.output({ target: "draft-2020-12", libraryOptions });
}
