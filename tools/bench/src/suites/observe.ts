import { once } from "node:events";
import { type Socket, connect as connectSocket } from "node:net";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { runCallers } from "../load.ts";
import { consoleFirstRows } from "../measures/console-first-rows.ts";
import { keyValueLoad } from "../measures/key-value-load.ts";
import { type KeyLoad, openKvs } from "../servers/key-values.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { openObservedKvs } from "../servers/observed-kvs.ts";
import { type Measure, type Suite } from "../suite.ts";

const CALLERS = 64;
const KEYS = 1000;
const REQUESTS = 40_000;
/** Five pairs cannot tell a difference of 5 %. */
const CLOSE_PAIRS = 15;
const VALUE = { name: "Ada Lovelace", born: 1815, note: "x".repeat(60) };

export const observeSuite: Suite = {
  name: "observe",
  description:
    "one server: the cost of metrics, console and traces; the HTTP API; the console's first rows",
  measures: [
    observed("get", 200_000),
    observed("put", 60_000),
    httpGets("observe.http-get.64", false),
    httpGets("observe.http-get-password.64", true),
    consoleFirstRows(),
  ],
};

/** A sample lasts a second or more, so that it pays for a scrape and for the console's requests. */
function observed(operation: KeyLoad["operation"], operations: number): Measure {
  return keyValueLoad({
    id: `observe.${operation}.64`,
    unit: "1/s",
    operation,
    callers: CALLERS,
    operations,
    samples: CLOSE_PAIRS,
    open: openObservedKvs,
    peers: { plain: openKvs },
  });
}

function httpGets(id: string, hasLogin: boolean): Measure {
  let server: KvsServer;
  const headers = hasLogin ? `Authorization: Basic ${btoa("admin:bench")}\r\n` : "";
  const requests = Array.from({ length: KEYS }, (_, key) =>
    Buffer.from(
      `GET /v1/databases/bench/keys/k${key} HTTP/1.1\r\nHost: 127.0.0.1\r\n${headers}\r\n`,
    ),
  );
  return {
    id,
    unit: "1/s",
    prepare: async ({ folder }) => {
      server = await KvsServer.start(join(folder, id));
      await using db = await connect(server.url("bench"), { timeoutMs: 120_000 });
      await db.kv.batch(requests.map((_, key) => ({ type: "put", key: `k${key}`, value: VALUE })));
      if (hasLogin) await db.users().create("admin", { password: "bench", roles: ["admin"] });
      return { type: "ready", dispose: () => server.stop() };
    },
    run: async (context) => {
      const idle = await Promise.all(
        Array.from({ length: CALLERS }, () => LeanClient.open(server.port)),
      );
      const get = async (index: number): Promise<void> => {
        const client = idle.pop()!;
        await client.ask(requests[index % KEYS]!);
        idle.push(client);
      };
      try {
        return await runCallers(CALLERS, context.operations(REQUESTS), get, server.pid);
      } finally {
        for (const client of idle) client.close();
      }
    },
  };
}

/** One request at a time on a kept connection. `fetch` takes more processor time than the server, with which it shares the cores. */
class LeanClient {
  readonly #socket: Socket;
  #text = "";
  #answered: PromiseWithResolvers<void> | undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setEncoding("latin1").on("data", (part: string) => this.#read(part));
    socket.on("error", (error) => this.#answered?.reject(error));
    socket.on("close", () => this.#answered?.reject(new Error("the server has hung up")));
  }

  static async open(port: number): Promise<LeanClient> {
    const socket = connectSocket({ host: "127.0.0.1", port, noDelay: true });
    await once(socket, "connect");
    return new LeanClient(socket);
  }

  ask(request: Uint8Array): Promise<void> {
    this.#answered = Promise.withResolvers();
    this.#socket.write(request);
    return this.#answered.promise;
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Every body here is an object on one line. */
  #read(part: string): void {
    this.#text += part;
    if (!this.#text.endsWith("}\n")) return;
    if (this.#text.startsWith("HTTP/1.1 200")) this.#answered!.resolve();
    else this.#answered!.reject(new Error(`the server has answered ${this.#text}`));
    this.#text = "";
  }
}
