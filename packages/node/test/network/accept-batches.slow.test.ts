import { TurnBudget, noTrace } from "@kvs/env/internal";
import { execFileSync } from "node:child_process";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { NodeClock } from "../../src/node-clock.ts";
import { WsNetwork } from "../../src/network/ws-network.ts";

/** The most that fit the smallest usual backlog of a port, which is that of macOS. */
const SOCKETS = 128;

/** Gives the port. */
async function listen(network: WsNetwork, served: () => void): Promise<number> {
  const listener = await network.listenStreams({
    host: "127.0.0.1",
    port: 0,
    stream(stream) {
      served();
      stream.start({ data: () => undefined, closed: () => undefined });
    },
  });
  onTestFinished(() => listener.close());
  return listener.port;
}

/** This process stands still meanwhile, so all sockets wait in the system's queue. */
function queueBurst(port: number): void {
  const burst = `let left = ${SOCKETS};
    for (let at = 0; at < ${SOCKETS}; at++) net.connect(${port}, "127.0.0.1", () => --left || process.exit());`;
  execFileSync(process.execPath, ["--eval", burst]);
}

test("a burst of sockets is accepted within few slices of long work, and that work goes on meanwhile", async () => {
  const turns = new TurnBudget(new NodeClock(), -1); // each turn is spent at once
  let [served, slices] = [0, 0];
  queueBurst(await listen(new WsNetwork(noTrace, turns), () => void served++));

  for (const isDone = (): boolean => served === SOCKETS; !isDone(); slices++) await turns.wait();

  expect(slices).toBeGreaterThanOrEqual(SOCKETS / 16);
  expect(slices).toBeLessThan(SOCKETS / 4);
});

test("long work also goes on during bursts on two ports that begin at different times", async () => {
  const turns = new TurnBudget(new NodeClock(), -1);
  const network = new WsNetwork(noTrace, turns);
  let [served, slices] = [0, 0];
  const count = (): void => void served++;
  const [first, second] = [await listen(network, count), await listen(network, count)];
  queueBurst(first);
  for (let turn = 0; turn < 7; turn++) await nextTurn();
  queueBurst(second);

  for (const isDone = (): boolean => served === 2 * SOCKETS; !isDone(); slices++)
    await turns.wait();

  expect(slices).toBeGreaterThanOrEqual(SOCKETS / 16);
});
