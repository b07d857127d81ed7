import { type Environment } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";

import { type TransportSubject, transportConformance } from "../src/conformance/index.ts";
import {
  InProcessHub,
  NetworkTransport,
  type RaftTransport,
  type TransportHandlers,
} from "../src/index.ts";

const CASES = transportConformance();

test.each(CASES)("in one process: $name", async ({ run }) => {
  const hub = new InProcessHub();
  const environment = createNodeEnvironment();
  await run({
    clock: environment.clock,
    open: (self) => Promise.resolve(hub.transport(environment, self)),
  });
});

test.each(CASES)("over sockets: $name", async ({ run }) => {
  const environment = createNodeEnvironment();
  const ports = new Map<number, number>();
  await run({
    clock: environment.clock,
    open: async (self) => {
      const transport = await NetworkTransport.open(environment, {
        self,
        cluster: 7,
        host: "127.0.0.1",
        port: ports.get(self) ?? 0,
        addressOf: (node) => {
          return ports.has(node) ? `ws://127.0.0.1:${ports.get(node)}/` : undefined;
        },
      });
      ports.set(self, transport.port);
      return transport;
    },
  });
});

type Open = (environment: Environment, self: number) => Promise<RaftTransport>;

/** A case among simulated hosts; what it throws. */
async function runSimulated(
  run: (subject: TransportSubject) => Promise<void>,
  seed: number,
  open: Open,
): Promise<unknown> {
  const simulation = new Simulation({ seed, knobs: { traceLevel: "error" } });
  const environments = new Map<number, Environment>();
  for (const id of [1, 2, 3]) {
    simulation.addHost(`n${id}`, {
      main: (environment) => {
        environments.set(id, environment);
        return new Promise<never>(() => undefined);
      },
    });
  }
  await simulation.run({ untilMs: 1 });
  const outcomes: { readonly error?: unknown }[] = [];
  run({
    clock: environments.get(1)!.clock,
    open: (self) => open(environments.get(self)!, self),
  }).then(
    () => void outcomes.push({}),
    (error: unknown) => void outcomes.push({ error }),
  );
  for (let untilMs = 20; outcomes.length === 0 && untilMs < 60_000; untilMs += 20) {
    await simulation.run({ untilMs });
  }
  expect(outcomes).toHaveLength(1);
  return outcomes[0]?.error;
}

test.each(CASES)("on simulated hosts: $name", async ({ run }) => {
  for (const seed of seeds(1)) {
    const error = await runSimulated(run, seed, (environment, self) =>
      NetworkTransport.open(environment, {
        self,
        cluster: 7,
        host: `n${self}`,
        port: 7000,
        addressOf: (node) => (node <= 3 ? `ws://n${node}:7000/` : "ws://nowhere:1/"),
      }),
    );
    expect(error).toBeUndefined();
  }
});

/** Expects each of the named cases to refuse a transport. */
async function expectRefusals(
  names: readonly string[],
  watch: (transport: RaftTransport) => RaftTransport,
): Promise<void> {
  for (const name of names) {
    const { run } = CASES.find((each) => each.name === name)!;
    const hub = new InProcessHub();
    const error = await runSimulated(run, 1, (environment, self) =>
      Promise.resolve(watch(hub.transport(environment, self))),
    );
    expect(error, name).toBeDefined();
  }
}

test("a transport that changes what it carries is refused", async () => {
  const names = ["a message of each kind arrives as it was sent"];

  await expectRefusals(names, (inner) => ({
    ...inner,
    send: (to, messages) => {
      inner.send(
        to,
        messages.map((message) => ({ ...message, term: message.term + 1 })),
      );
    },
  }));
});

test("a transport that delivers inside the call is refused", async () => {
  const all = new Map<number, TransportHandlers>();
  const names = [
    "nothing is delivered inside the call that sends it",
    "each peer gets what is meant for it, from whom it is, in both directions",
  ];

  await expectRefusals(names, (inner) => ({
    ...inner,
    start: (handlers) => {
      all.set(all.size + 1, handlers);
      inner.start(handlers);
    },
    send: (to, messages) => {
      for (const handlers of all.values()) handlers.received(messages);
      inner.send(to, messages);
    },
  }));
});

test("a transport that keeps silent about lost peers, or speaks after its end, is refused", async () => {
  const names = ["who was closed is told to others as lost, and hears nothing any more"];

  await expectRefusals(names, (inner) => {
    let given: TransportHandlers | undefined;
    return {
      ...inner,
      start: (handlers) => {
        given = handlers;
        inner.start({ ...handlers, peerLost: () => undefined });
      },
      close: async () => {
        await inner.close();
        given?.peerLost(1);
      },
    };
  });
});

test("a transport that does not end is refused", async () => {
  const names = ["what a closed transport is told to send is not sent"];

  await expectRefusals(names, (inner) => ({ ...inner, close: () => Promise.resolve() }));
});
