import { get as getPlain } from "node:http";
import { get as getSecure } from "node:https";
import { connect } from "node:net";
import { setTimeout } from "node:timers/promises";
import type { V1Container, V1LifecycleHandler, V1Probe } from "@kubernetes/client-node";
import { type Container } from "./container.ts";

/** One run of a container under its probes, from its start to its end. */
export class ProbedContainer {
  readonly container: Container;
  readonly #specification: V1Container;
  readonly #address: string;
  #hasStarted: boolean;
  #isReady: boolean;
  #isStopping = false;

  constructor(container: Container, specification: V1Container, address: string, graceMs: number) {
    this.container = container;
    this.#specification = specification;
    this.#address = address;
    const { startupProbe, livenessProbe, readinessProbe } = specification;
    this.#hasStarted = startupProbe === undefined;
    this.#isReady = readinessProbe === undefined;
    void (async () => {
      for await (const passes of this.#verdictsOf(startupProbe)) {
        this.#hasStarted = passes;
        if (!passes) return this.stop(graceMs);
        break;
      }
      void this.#followReadiness(readinessProbe);
      for await (const passes of this.#verdictsOf(livenessProbe)) {
        if (!passes) return this.stop(graceMs);
      }
    })();
  }

  get isRunning(): boolean {
    return this.container.exit === undefined;
  }

  get hasStarted(): boolean {
    return this.isRunning && this.#hasStarted;
  }

  get isReady(): boolean {
    return this.hasStarted && this.#isReady;
  }

  /** Runs `preStop`, sends SIGTERM, and SIGKILL when the grace period has ended. */
  async stop(graceMs: number): Promise<void> {
    void setTimeout(graceMs).then(() => this.container.kill("SIGKILL"));
    if (this.#isStopping || !this.isRunning) return;
    this.#isStopping = true;
    const hook = this.#specification.lifecycle?.preStop;
    if (hook !== undefined) await this.#passes(hook, graceMs);
    this.container.kill("SIGTERM");
  }

  async #followReadiness(probe: V1Probe | undefined): Promise<void> {
    for await (const passes of this.#verdictsOf(probe)) this.#isReady = passes;
  }

  /** A verdict is a result that has come as often in a row as its threshold demands. The API server fills in the defaults. */
  async *#verdictsOf(probe: V1Probe | undefined): AsyncGenerator<boolean> {
    if (probe === undefined) return;
    await setTimeout((probe.initialDelaySeconds ?? 0) * 1000);
    let last: boolean | undefined;
    for (let count = 0; this.isRunning; await setTimeout(probe.periodSeconds! * 1000)) {
      const passes = await this.#passes(probe, probe.timeoutSeconds! * 1000);
      count = passes === last ? count + 1 : 1;
      last = passes;
      if (count >= (passes ? probe.successThreshold! : probe.failureThreshold!)) yield passes;
    }
  }

  async #passes(handler: V1LifecycleHandler, timeoutMs: number): Promise<boolean> {
    const { exec, sleep, httpGet, tcpSocket } = handler;
    if (exec !== undefined) return this.container.succeeds(exec.command!, timeoutMs);
    if (sleep !== undefined) return setTimeout(sleep.seconds * 1000, true);
    const { port } = httpGet ?? tcpSocket!;
    const named = this.#specification.ports?.find(({ name }) => name === port);
    const target = {
      host: this.#address,
      port: named?.containerPort ?? Number(port),
      signal: AbortSignal.timeout(timeoutMs),
    };
    return new Promise((resolve) => {
      if (httpGet === undefined) {
        const socket = connect(target, () => resolve(socket.end() !== undefined));
        socket.on("error", () => resolve(false));
        return;
      }
      // The kubelet verifies no certificate, and has none to show.
      const options = { ...target, path: httpGet.path, agent: false, rejectUnauthorized: false };
      const get = httpGet.scheme === "HTTPS" ? getSecure : getPlain;
      get(options, (answer) => resolve(answer.resume().statusCode! < 400)).on("error", () =>
        resolve(false),
      );
    });
  }
}
