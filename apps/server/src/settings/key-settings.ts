import { type KeyProvider, isKvsError, withoutCode } from "@kvs/env/internal";
import { type KeySource, keyProvider, parseKeySource } from "@kvs/node/internal";
import * as z from "zod/mini";
import { text } from "./setting-schemas.ts";
import type { ServerConfig } from "./settings.ts";

/** The text of a key source, or none. */
export function keySource(): z.ZodMiniType<string> {
  const source = z.transform((value: string, context) => {
    try {
      if (value !== "") parseKeySource(value);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const message = `is invalid: ${withoutCode(error)}`;
      context.issues.push({ code: "custom", message, input: undefined });
    }
    return value;
  });
  return z.pipe(text(0, 8192), source);
}

/** The option of a store that encrypts as the settings say. */
export function encryptionOf(config: ServerConfig): {
  readonly encryption?: { readonly provider: KeyProvider };
} {
  const source = sourceOf(config);
  const { otherKeySource = "" } = config;
  if (source === undefined) return {};
  const other = otherKeySource === "" ? undefined : parseKeySource(otherKeySource);
  return { encryption: { provider: keyProvider(source, other) } };
}

function sourceOf(config: ServerConfig): KeySource | undefined {
  const { keyFile, keyVariable, keySource: described = "" } = config;
  if (keyFile !== "") return { type: "file", path: keyFile };
  if (keyVariable !== "") return { type: "variable", name: keyVariable };
  return described === "" ? undefined : parseKeySource(described);
}
