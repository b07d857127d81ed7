/** The requests of the Schema tab. */
import { type DocumentValue, fromJson } from "@kvs/codec/internal";
import type {
  CollectionDescription,
  Declaration,
  SchemaReport,
  SchemaRules,
  ValidationOptions,
} from "@kvs/protocol";
import { isApiError } from "../../api/api-error.ts";
import { type Api } from "../../api/api.ts";
import {
  type CollectionName,
  collectionPath,
  exactAnswer,
  exactBody,
} from "../../api/documents.ts";
import { hrefOf } from "../../app/route.ts";
import { printLine, printValue } from "../../values/print-value.ts";
import { readValue } from "../../values/read-value.ts";

export interface SchemaDraft extends Required<ValidationOptions> {
  /** Empty if there is no schema. */
  readonly text: string;
}

export interface StoredSchema extends SchemaDraft {
  readonly tag: string | undefined;
  readonly declared: Declaration | undefined;
  readonly validator: string | undefined;
}

export type Report = SchemaReport<DocumentValue>;

export async function loadSchema(
  api: Api,
  name: CollectionName,
  signal?: AbortSignal,
): Promise<StoredSchema> {
  const get = <T>(to: string): Promise<{ value: Partial<T>; tag?: string | undefined }> =>
    api
      .call("GET", collectionPath(name) + to, {
        signal,
        read: (text) => fromJson(text) as Partial<T>,
      })
      .catch((error: unknown) => {
        if (isApiError(error, "HTTP_NOT_FOUND")) return { value: {} };
        throw error;
      });
  const [description, { value: rules, tag }] = await Promise.all([
    get<CollectionDescription>(""),
    get<SchemaRules>("/schema"),
  ]);
  const { declared, options } = description.value;
  const { schema, validationLevel = "strict", validationAction = "error" } = rules;
  return {
    text: schema === undefined ? "" : printValue(schema as DocumentValue),
    validationLevel,
    validationAction,
    tag,
    declared,
    validator: options?.validator && printValue(options.validator as DocumentValue),
  };
}

export function saveSchema(
  api: Api,
  name: CollectionName,
  draft: SchemaDraft,
  headers: Record<string, string>,
): Promise<Report> {
  const { text, validationLevel, validationAction } = draft;
  const body = exactBody({ schema: readValue(text), validationLevel, validationAction });
  return api.put(`${collectionPath(name)}/schema`, { ...exactAnswer<Report>(), body, headers });
}

export function checkSchema(api: Api, name: CollectionName, text: string): Promise<Report> {
  const body = exactBody({ schema: readValue(text) });
  return api.post(`${collectionPath(name)}/schema/check`, { ...exactAnswer<Report>(), body });
}

/** The Documents tab with a filter. */
export function hrefOfMatches(
  { database, collection }: CollectionName,
  filter: DocumentValue,
): string {
  return hrefOf(["data", database, collection], { filter: printLine(filter) });
}
