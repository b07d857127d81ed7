import { type HttpRequest, type HttpResponse } from "@kvs/env";
import {
  type ClusterStatus,
  type GatewayHost,
  type GatewayPort,
  type GatewayPortOptions,
} from "@kvs/protocol";
import { isCall } from "../calls/admit.ts";
import { NODE_CALLS } from "../calls/node-calls.ts";
import { shuttingDown } from "../connection/shutdown.ts";
import { ForwardedWrites } from "./forwarded-writes.ts";
import { type GatewayDependencies } from "./gateway-dependencies.ts";
import { ASK_BACK } from "./gateway-finder.ts";
import { GatewayMetrics } from "./gateway-metrics.ts";
import { OpenPort } from "./gateway-port.ts";

/** The ports that gateways have opened on a server. */
export class Gateways implements GatewayHost {
  readonly #host: GatewayDependencies;
  readonly #ports = new Set<OpenPort>();
  /** By the name of the protocol. They outlive a port. */
  readonly #metrics = new Map<string, GatewayMetrics>();
  readonly #forwarded: ForwardedWrites;

  constructor(host: GatewayDependencies) {
    this.#host = host;
    this.#forwarded = new ForwardedWrites(host);
  }

  /** Answers what the gateway of another node asks; `undefined` for any other request. */
  answerNode(request: HttpRequest): Promise<HttpResponse> | undefined {
    const isForwarded = isCall(NODE_CALLS.forwardedWrite, request);
    return isForwarded ? this.#forwarded.answer(request) : undefined;
  }

  async open(options: GatewayPortOptions): Promise<GatewayPort> {
    const { name } = options;
    const metrics =
      this.#metrics.get(name) ?? new GatewayMetrics(this.#host.metrics.registry, name);
    this.#metrics.set(name, metrics);
    const closed = (): void | Promise<void> => {
      this.#ports.delete(port);
      return options.closed();
    };
    const port: OpenPort = new OpenPort(this.#host, { ...options, closed }, metrics);
    await port.listen();
    this.#ports.add(port);
    if (!this.#host.isClosing()) return port;
    await port.close();
    throw shuttingDown();
  }

  /** What `GET /cluster` says of the gateways. @param query That of the request. */
  status(query: string): Pick<ClusterStatus, "gateways" | "isWatched"> {
    const ports = [...this.#ports];
    if (query === ASK_BACK) for (const port of ports) port.askMembersSoon();
    const pairs = ports.flatMap(({ name, address }) =>
      address === undefined ? [] : [[name, address] as const],
    );
    return {
      ...(pairs.length > 0 && { gateways: Object.fromEntries(pairs) }),
      ...(ports.some((port) => port.isWatched) && { isWatched: true }),
    };
  }

  /** Host and port at which the members serve a protocol, as far as this node knows them. */
  addressesOf(protocol: string): string[] {
    const port = [...this.#ports].find(({ name }) => name === protocol);
    return (
      port
        ?.cluster()
        .members.flatMap(({ address, role }) => (role === "witness" ? [] : (address ?? []))) ?? []
    );
  }

  get hasLongMessage(): boolean {
    return [...this.#ports].some((port) => port.hasLongMessage);
  }

  /** Called a few times a second. */
  sweep(nowMs: number): void {
    for (const port of this.#ports) port.sweep(nowMs);
  }

  /** Tells drivers to choose other nodes. @returns Whether any is connected. */
  drain(): boolean {
    return [...this.#ports].map((port) => port.drain()).includes(true);
  }

  /** `undefined` if there is no port. */
  close(): Promise<unknown> | undefined {
    this.#forwarded.close();
    if (this.#ports.size === 0) return undefined;
    return Promise.all([...this.#ports].map((port) => port.close()));
  }
}
