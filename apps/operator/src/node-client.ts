import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import type { ClusterStatus, StandbyStatus } from "@kvs/protocol";
import type { Texts } from "./certificates.ts";
import { OPERATOR_NAME } from "./manifests.ts";
import type { Account, Login, NodeAnswer } from "./observed.ts";

/** A node that takes longer to describe itself counts as down, which only makes the operator more careful. */
const ASK_MS = 5000;
/** A promotion waits for the other site, and a drop for the data to go. */
const CHANGE_MS = 120_000;

/** The longest answer is the metrics of a large cluster. The author of a resource chooses the program that answers. */
const ANSWER_BYTES_MAX: number = 2 << 20;

/** A node's refusal, with the code of KVS's error. */
export class Refusal extends Error {
  readonly status: number;
  readonly code: string | undefined;

  constructor(status: number, body: string) {
    const { code, message = body.trim().slice(0, 500) } = parseError(body);
    super(code === undefined ? `${message} (status ${status})` : `${message} (${code})`);
    this.status = status;
    this.code = code;
  }
}

function parseError(body: string): { readonly code?: string; readonly message?: string } {
  try {
    return (JSON.parse(body) as { error?: object }).error ?? {};
  } catch {
    return {}; // the routes outside the API answer in plain text
  }
}

export function isRefusal(error: unknown, code: string): boolean {
  return error instanceof Refusal && error.code === code;
}

export interface NodeAddress {
  /** The host name that the node's certificate must have. It differs for each node. */
  readonly host: string;
  /** Where to connect instead of looking that name up, because DNS may still have the address of an earlier pod. */
  readonly ip?: string | undefined;
  readonly port: number;
}

/** One node's HTTP API. The operator logs in with its certificate, so it needs no account in restored or copied data. */
export class NodeClient {
  readonly #address: NodeAddress;
  readonly #certificates: Texts;

  constructor(address: NodeAddress, certificates: Texts) {
    this.#address = address;
    this.#certificates = certificates;
  }

  /**
   * @param gauges From an earlier answer, to spare the node the work of its metrics.
   * @throws if the node does not answer, or refuses.
   */
  async describe(gauges?: Gauges): Promise<NodeAnswer> {
    const ask = (path: string): Promise<string> =>
      this.#send({ method: "GET", path, timeoutMs: ASK_MS });
    const status = JSON.parse(await ask("/cluster")) as ClusterStatus;
    const site =
      status.isStandby === true
        ? (JSON.parse(await ask("/v1/cluster/standby")) as StandbyStatus)
        : undefined;
    const { volume, isBackupFailing } = gauges ?? gaugesOf(await ask("/metrics").catch(() => ""));
    const { nodeId, term, leaderName, commitIndex, members } = status;
    return {
      nodeId,
      term,
      leaderName,
      commitIndex,
      members,
      site: site?.role ?? "primary",
      siteState: site && [site.state, ...(site.cause === undefined ? [] : [site.cause])].join(": "),
      volume,
      isBackupFailing,
    };
  }

  /** Gives each user its password and role, in order. A login that works is left alone, and so are its connections. */
  async setLogins(accounts: readonly Account[]): Promise<void> {
    for (const account of accounts) await this.#setLogin(account);
  }

  async #setLogin(login: Account): Promise<void> {
    const { username, password, role } = login;
    const path = `/users/${encodeURIComponent(username)}`;
    try {
      await this.call("PUT", path, { password, roles: [role] });
    } catch (error) {
      if (!isRefusal(error, "ACCOUNT_EXISTS")) throw error;
      if (await this.#accepts(login)) return;
      await this.call("PATCH", path, { password, grant: [role], isDisabled: false });
    }
  }

  /** @throws {Refusal} for any status but 2xx; the errors of the network. */
  async call<T>(method: string, path: string, body?: object): Promise<T> {
    const answer = await this.#send({
      method,
      path: `/v1${path}`,
      body,
      timeoutMs: method === "GET" ? 3 * ASK_MS : CHANGE_MS,
    });
    return (answer === "" ? undefined : JSON.parse(answer)) as T;
  }

  async #accepts({ username, password }: Login): Promise<boolean> {
    try {
      await this.#send({
        method: "GET",
        path: "/v1/me",
        auth: `${username}:${password}`,
        timeoutMs: ASK_MS,
      });
      return true;
    } catch (error) {
      if (isRefusal(error, "UNAUTHENTICATED")) return false;
      throw error;
    }
  }

  #send({ method, path, body, auth, timeoutMs }: Sent): Promise<string> {
    const { host, ip = host, port } = this.#address;
    const {
      "ca.crt": ca,
      [`${OPERATOR_NAME}.crt`]: cert,
      [`${OPERATOR_NAME}.key`]: key,
    } = this.#certificates;
    const headers = body === undefined ? {} : { "content-type": "application/json" };
    const signal = AbortSignal.timeout(timeoutMs);
    // A new connection each time: a kept one may lead to a pod that is gone, or use an earlier certificate.
    const options = {
      host: ip,
      port,
      servername: host,
      method,
      path,
      headers,
      auth,
      ca,
      cert,
      key,
      signal,
      agent: false,
    };
    return new Promise((resolve, reject) => {
      request(options, (response) => {
        const { statusCode = 0 } = response;
        readBody(response).then(
          (answer) =>
            statusCode < 300 ? resolve(answer) : reject(new Refusal(statusCode, answer)),
          reject,
        );
      })
        .on("error", (error) =>
          reject(
            signal.aborted
              ? new Error(`${host} did not respond within ${timeoutMs / 1000} s`)
              : error,
          ),
        )
        .end(body === undefined ? undefined : JSON.stringify(body));
    });
  }
}

export type Gauges = Pick<NodeAnswer, "volume" | "isBackupFailing">;

function gaugesOf(metrics: string): Gauges {
  const metric = (name: string): number =>
    Number(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, "m").exec(metrics)?.[1] ?? 0);
  const sizeBytes = metric("kvs_filesystem_size_bytes");
  return {
    volume:
      sizeBytes > 0 ? { sizeBytes, freeBytes: metric("kvs_filesystem_avail_bytes") } : undefined,
    isBackupFailing: metric("kvs_backup_failing") === 1,
  };
}

async function readBody(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > ANSWER_BYTES_MAX)
      throw new Error(`the response is larger than ${ANSWER_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

interface Sent {
  readonly method: string;
  readonly path: string;
  readonly body?: object | undefined;
  /** `user:password`, which the node then checks in place of the certificate. */
  readonly auth?: string;
  readonly timeoutMs: number;
}
