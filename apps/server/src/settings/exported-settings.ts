/**
 * The table of settings as the package exports it. Programs chain methods on its schemas, which those of `zod/mini`
 * lack. Only `index.ts` imports this file, so `kvs-server` neither loads nor bundles the rest of zod.
 */
import { z } from "zod";
import * as table from "./settings.ts";

/** A setting of the server: where it is given, what it means, and which values it takes. */
export interface Setting<Value = unknown> extends Omit<table.Setting<Value>, "schema" | "manual"> {
  readonly schema: z.ZodType<Value>;
}

type Settings = { readonly [Name in table.SettingName]: Setting<table.ServerConfig[Name]> };

export const SETTINGS: Settings = Object.fromEntries(
  Object.entries<table.Setting>(table.SETTINGS).map(([name, setting]): [string, Setting] => [
    name,
    { ...setting, schema: z.unknown().pipe(setting.schema) },
  ]),
) as Settings;
