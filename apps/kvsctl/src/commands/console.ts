/**
 * Serves the web console for a folder.
 *
 * 1. The folder is opened as its owner would open it, so `open()` or its server can use it afterwards, even after a kill.
 * 2. Other users of the machine reach loopback, too, and must not get past the rights of the files. So the server demands a
 *    login, and accepts JWTs that are signed with a secret of this process.
 * 3. The printed link holds a code, which the page exchanges for such a JWT. The code works once, because a URL stays in the
 *    browser's history and shows in the list of processes.
 */
import { createHash, createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readConsoleFiles } from "@kvs/console";
import { encodeUtf8 } from "@kvs/codec/internal";
import { type HttpResponse, isKvsError } from "@kvs/env";
import { createHttpGateway } from "@kvs/http";
import { createNodeEnvironment } from "@kvs/node";
import { type HttpGateway, protocolError } from "@kvs/protocol/internal";
import { Server } from "@kvs/server";
import { type DataFolder, openFolder } from "../data-folder.ts";
import { CommandFailure, type Invocation } from "../invocation.ts";
import { type OfflineFlags } from "./encryption.ts";

export interface ConsoleFlags extends OfflineFlags {
  /** 0 lets the system choose. */
  readonly port: number;
}

/** The issuer, audience and subject of the JWT. The console knows its user by this name. */
const NAME = "kvsctl console";
/** As a server's default. */
const SLOW_QUERY_MS = 100;
/** The secret ends with the process, long before. */
const JWT_SECONDS = 365 * 86_400;
const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGBREAK"] as const;

/** Runs until Ctrl-C. */
export async function serveConsole({ output }: Invocation, flags: ConsoleFlags): Promise<void> {
  const stopping = new AbortController();
  const stopped = once(stopping.signal, "abort");
  for (const signal of STOP_SIGNALS) process.once(signal, () => stopping.abort());
  const folder = await openFolder(flags, {
    mayBeStale: false,
    isWritable: true,
    slowQueryMs: SLOW_QUERY_MS,
    wayToServer: "open the server's own port in a browser",
  });
  try {
    const print = (words: string): Promise<void> => {
      const url = `http://127.0.0.1:${server.port}/#/login?code=${access.code}`;
      return output.isJson ? output.value({ url }) : output.line(`${words}\n  ${url}`);
    };
    const access = new LinkAccess(() => void print("For another tab:"));
    const server = await startServer(folder, access, flags.port);
    try {
      await print(`The console for ${flags.dataDir} runs until Ctrl-C. This link works once:`);
      await stopped;
    } finally {
      await server.close();
    }
  } finally {
    await folder.close();
  }
}

async function startServer(
  { served }: DataFolder,
  access: LinkAccess,
  port: number,
): Promise<Server> {
  const environment = createNodeEnvironment();
  const jwt = {
    issuer: NAME,
    audience: NAME,
    algorithms: ["HS256"],
    keys: async () => access.keys,
  };
  try {
    return await Server.start(environment, {
      ...served,
      port,
      login: { mode: "required", jwt },
      httpGateway: () => access.guard(createHttpGateway(environment)),
      consoleFiles: readConsoleFiles,
      resourceUsage() {
        const { user, system } = process.cpuUsage();
        return { processorMs: (user + system) / 1000, memoryBytes: process.memoryUsage.rss() };
      },
    });
  } catch (error) {
    if (!isKvsError(error, "NET_ADDRESS_IN_USE", "NET_DENIED")) throw error;
    const problem = error.code === "NET_DENIED" ? "requires elevated privileges" : "is in use";
    throw new CommandFailure(`port ${port} ${problem}; omit --port to use a free port`, {
      cause: error,
    });
  }
}

class LinkAccess {
  code: string = newCode();
  readonly #secret = randomBytes(32);
  readonly #jwt: string;
  readonly #used: () => void;

  /** @param used Called when a new code has replaced a used one. */
  constructor(used: () => void) {
    this.#used = used;
    const exp = Math.floor(Date.now() / 1000) + JWT_SECONDS;
    const signed = [{ alg: "HS256" }, { iss: NAME, aud: NAME, sub: NAME, exp, roles: ["admin"] }]
      .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
      .join(".");
    this.#jwt = `${signed}.${createHmac("sha256", this.#secret).update(signed).digest("base64url")}`;
  }

  /** The JWK with which the server checks the JWT. */
  get keys(): string {
    return JSON.stringify({ kty: "oct", k: this.#secret.toString("base64url") });
  }

  /** Exchanges the code, and tells a caller without the JWT that it needs a link and not a password. */
  guard(inner: HttpGateway): HttpGateway {
    return {
      answer: async (exchange) => {
        const { request } = exchange;
        const given = request.headers.get("authorization") ?? "";
        if (request.method === "OPTIONS" || isBearer(given, this.#jwt))
          return inner.answer(exchange);
        if (request.path === "/v1/login" && isBearer(given, this.code)) return this.#exchangeCode();
        const message = "open the last link that kvsctl console has printed; each link works once";
        return inner.refuse(
          request,
          protocolError("UNAUTHENTICATED", message, { details: { reason: "link" } }),
        );
      },
      refuse: (request, error) => inner.refuse(request, error),
      sweep: (nowMs) => inner.sweep(nowMs),
      close: () => inner.close(),
    };
  }

  #exchangeCode(): HttpResponse {
    this.code = newCode();
    this.#used();
    const headers = new Map([
      ["content-type", "application/json"],
      ["cache-control", "no-store"],
    ]);
    return { status: 200, headers, body: encodeUtf8(JSON.stringify({ token: this.#jwt })) };
  }
}

function newCode(): string {
  return randomBytes(16).toString("hex");
}

/** Compares hashes, so that the time tells nothing about the secret. */
function isBearer(header: string, secret: string): boolean {
  const [given, wanted] = [header, `Bearer ${secret}`].map((text) =>
    createHash("sha256").update(text).digest("hex"),
  );
  return given === wanted;
}
