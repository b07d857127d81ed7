import { concatBytes } from "@kvs/codec/internal";
import { sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { numberedFrame } from "../../src/conformance/network-case.ts";
import { type LinkSettings } from "../../src/network/link.ts";
import { Simulation } from "../../src/simulation.ts";

const WRITE_BYTES = 100;
const SENT = numberedFrame(1, 40 * WRITE_BYTES);

/** What a server gets of forty writes in ten turns. */
async function receive(seed: number, link: Partial<LinkSettings> = {}) {
  const simulation = new Simulation({ seed, knobs: { link } });
  const chunks: Uint8Array[] = [];
  const reasons: string[] = [];
  const server = simulation.addHost("n1").environment.network;
  simulation.addHost("n2", {
    main: async ({ network, clock }) => {
      const handlers = { data: chunks.push.bind(chunks), closed: reasons.push.bind(reasons) };
      await server.listenStreams!({ host: "n1", port: 1, stream: (each) => each.start(handlers) });
      const stream = await network.connectStream!({ host: "n1", port: 1 });
      stream.start({ data: () => undefined, closed: () => undefined });
      for (let index = 0; index < 40; index++) {
        stream.write(SENT.subarray(index * WRITE_BYTES, (index + 1) * WRITE_BYTES));
        if (index % 4 === 3) await sleep(clock, 1);
      }
      stream.close();
    },
  });
  await simulation.run();
  return { lengths: chunks.map(({ length }) => length), bytes: concatBytes(chunks), reasons };
}

test("writes arrive cut and joined, in a way that the seed decides", async () => {
  const first = await receive(1);

  expect(first.bytes).toEqual(SENT);
  expect(Math.min(...first.lengths)).toBeLessThan(8);
  expect(Math.max(...first.lengths)).toBeGreaterThan(WRITE_BYTES);
  expect((await receive(1)).lengths).toEqual(first.lengths);
  expect((await receive(2)).lengths).not.toEqual(first.lengths);
});

test("a link that resets loses a suffix", async () => {
  const { bytes, reasons } = await receive(1, { resetProbability: 0.3 });

  expect(reasons).toEqual(["reset"]);
  expect(bytes.length).toBeLessThan(SENT.length);
  expect(bytes).toEqual(SENT.subarray(0, bytes.length));
});
