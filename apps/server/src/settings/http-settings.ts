import { type Environment } from "@kvs/env";
import { type ServerOptions } from "@kvs/server";
import { choice, withSynonyms } from "./setting-schemas.ts";
import type { Setting } from "./settings.ts";

export interface HttpConfig {
  /** Absent: on. */
  readonly httpApi?: "on" | "off";
  /** Absent: on. */
  readonly console?: "on" | "off";
}

export const HTTP_SETTINGS: Readonly<Record<keyof HttpConfig, Setting<"on" | "off">>> = {
  httpApi: {
    path: "network.http_api",
    variable: "KVS_HTTP_API",
    flag: "--http-api <when>",
    description: "the HTTP API: on or off",
    manual: "../http.md",
    schema: withSynonyms(choice("on", "off"), { true: "on", false: "off" }),
    fallback: "on",
  },
  console: {
    path: "network.console",
    variable: "KVS_CONSOLE",
    flag: "--console <when>",
    description: "the web console: on or off; requires the HTTP API",
    manual: "../console.md",
    schema: withSynonyms(choice("on", "off"), { true: "on", false: "off" }),
    fallback: "on",
  },
};

export function hasConsole(config: HttpConfig): boolean {
  return config.httpApi !== "off" && config.console !== "off";
}

export function consoleFilesOf(config: HttpConfig): ServerOptions["consoleFiles"] {
  if (!hasConsole(config)) return undefined;
  return async () => (await import("@kvs/console")).readConsoleFiles();
}

/** The code of the API is loaded at its first request, so that no start waits for it. */
export function httpGatewayOf(
  environment: Environment,
  { httpApi }: HttpConfig,
): ServerOptions["httpGateway"] {
  if (httpApi === "off") return undefined;
  return async () => (await import("@kvs/http")).createHttpGateway(environment);
}
