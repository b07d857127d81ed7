/**
 * What every transport must do between processes and a network that are well, as a list of checks for any
 * test runner. A transport may lose messages; what is sent again and again arrives.
 */
import { type Clock, sleep } from "@kvs/env";

import { type NodeId } from "../core/ids.ts";
import { type Message } from "../core/message.ts";
import { type RaftTransport } from "../driver/transport.ts";
import { check, checkComesTrue } from "./check.ts";
import { largeMessage, numberedMessage, sampleMessages, textOf } from "./sample-messages.ts";

/** The transport under test, as a cluster of nodes that can reach each other. */
export interface TransportSubject {
  /** The clock that the transports use. */
  readonly clock: Clock;
  /**
   * Creates a node's transport without starting it. To simulate a restart, it is called again for
   * the same node after the previous transport was closed.
   */
  open(self: NodeId): Promise<RaftTransport>;
}

/** A test of one guarantee of a transport. */
export interface TransportCase {
  readonly name: string;
  /**
   * Runs the test, and throws if it fails.
   *
   * @param subject A cluster in which no node is running yet.
   */
  readonly run: (subject: TransportSubject) => Promise<void>;
}

const LARGE_BYTES = 1 << 20;
const BURST_MESSAGES = 500;
const BURST_LISTS = 20;

/**
 * Returns tests for all guarantees of `RaftTransport` that can be checked without network faults.
 */
export function transportConformance(): readonly TransportCase[] {
  return [...deliveryCases(), ...volumeCases(), ...absenceCases(), ...returnCases()];
}

function deliveryCases(): TransportCase[] {
  return [
    {
      name: "a message of each kind arrives as it was sent",
      run: async (subject) => {
        const { clock } = subject;
        const [one, two] = [await Station.open(subject, 1), await Station.open(subject, 2)];
        const sent = sampleMessages(1, 2);
        const expected = new Set(sent.map(textOf));
        const hasAll = (): boolean => [...expected].every((text) => two.heard.has(text));
        await checkComesTrue(clock, "all arrive", hasAll, () => one.transport.send(2, sent));
        check(two.heard.size === expected.size, "nothing arrives that was not sent");
        check(sent.map(textOf).join() === [...expected].join(), "what was sent is not changed");
        await closeAll(one, two);
      },
    },
    {
      name: "nothing is delivered inside the call that sends it",
      run: async (subject) => {
        const { clock } = subject;
        const [one, two] = [await Station.open(subject, 1), await Station.open(subject, 2)];
        await meet(clock, one, two);
        let [isSending, isNested] = [false, false];
        two.onReceived = () => {
          isNested ||= isSending;
        };
        for (let round = 100; round < 110; round++) {
          isSending = true;
          one.say(2, round);
          isSending = false;
          await sleep(clock, 5);
        }
        check(!isNested, "receivers are called later");
        await closeAll(one, two);
      },
    },
    {
      name: "each peer gets what is meant for it, from whom it is, in both directions",
      run: async (subject) => {
        const { clock } = subject;
        const stations: Station[] = [];
        for (const id of [1, 2, 3]) stations.push(await Station.open(subject, id));
        const pairs = stations.flatMap((from) => {
          return stations.filter((to) => to !== from).map((to) => [from, to] as const);
        });
        const isDone = (): boolean => pairs.every(([from, to]) => to.hears(from.id, 7));
        await checkComesTrue(clock, "all hear all others", isDone, () => {
          for (const [from, to] of pairs) from.say(to.id, 7);
        });
        for (const { id, messages } of stations) {
          check(
            messages.every(({ from, to }) => to === id && from !== id),
            "messages reach those to whom they are addressed",
          );
        }
        await closeAll(...stations);
      },
    },
  ];
}

function volumeCases(): TransportCase[] {
  return [
    {
      name: "an entry of a megabyte arrives",
      run: async (subject) => {
        const { clock } = subject;
        const [one, two] = [await Station.open(subject, 1), await Station.open(subject, 2)];
        await meet(clock, one, two);
        const message = largeMessage(1, 2, LARGE_BYTES);
        const text = textOf(message);
        const send = oncePerConnection(one, () => one.transport.send(2, [message]));
        await checkComesTrue(clock, "it arrives", () => two.heard.has(text), send);
        await closeAll(one, two);
      },
    },
    {
      name: "a burst to a peer that was met arrives whole",
      run: async (subject) => {
        const { clock } = subject;
        const [one, two] = [await Station.open(subject, 1), await Station.open(subject, 2)];
        await meet(clock, one, two);
        const send = oncePerConnection(one, () => {
          for (let list = 0; list < BURST_LISTS; list++) {
            const rounds = Array.from({ length: BURST_MESSAGES }, (_, at) => list * 1000 + at);
            one.transport.send(
              2,
              rounds.map((round) => numberedMessage(1, 2, round)),
            );
          }
        });
        const count = BURST_LISTS * BURST_MESSAGES;
        await checkComesTrue(clock, "all of it", () => two.heard.size >= count, send);
        await closeAll(one, two);
      },
    },
  ];
}

function absenceCases(): TransportCase[] {
  return [
    {
      name: "what is sent to nobody harms nobody",
      run: async (subject) => {
        const { clock } = subject;
        const [one, two] = [await Station.open(subject, 1), await Station.open(subject, 2)];
        for (let round = 0; round < 50; round++) one.say(99, round);
        await meet(clock, one, two);
        for (let round = 0; round < 50; round++) one.say(99, round);
        await meet(clock, two, one);
        await closeAll(one, two);
      },
    },
    {
      name: "who was closed is told to others as lost, and hears nothing any more",
      run: async (subject) => {
        const { clock } = subject;
        const [one, two] = [await Station.open(subject, 1), await Station.open(subject, 2)];
        await meet(clock, one, two);
        await meet(clock, two, one);
        await two.transport.close();
        const heard = two.messages.length;
        const isTold = (): boolean => one.lost.includes(2);
        await checkComesTrue(clock, "its peer is told", isTold, () => one.say(2, 8));
        check(two.messages.length === heard, "nothing is delivered after it was closed");
        check(two.lost.length === 0, "and nothing is told");
        await closeAll(one);
      },
    },
    {
      name: "what a closed transport is told to send is not sent",
      run: async (subject) => {
        const { clock } = subject;
        const [one, two] = [await Station.open(subject, 1), await Station.open(subject, 2)];
        await meet(clock, one, two);
        await one.transport.close();
        one.say(2, 77);
        await sleep(clock, 200);
        check(!two.hears(1, 77), "it stays");
        await closeAll(two);
      },
    },
  ];
}

function returnCases(): TransportCase[] {
  return [
    {
      name: "a process that comes back is heard, and hears, under its old id",
      run: async (subject) => {
        const { clock } = subject;
        const [one, before] = [await Station.open(subject, 1), await Station.open(subject, 2)];
        await meet(clock, one, before);
        await before.transport.close();
        const heard = before.messages.length;
        const after = await Station.open(subject, 2);
        await meet(clock, one, after);
        one.say(2, 8);
        await checkComesTrue(
          clock,
          "it is heard",
          () => after.hears(1, 8),
          () => one.say(2, 8),
        );
        after.say(1, 9);
        await checkComesTrue(
          clock,
          "it hears",
          () => one.hears(2, 9),
          () => after.say(1, 9),
        );
        check(before.messages.length === heard, "its former life is over");
        await closeAll(one, after);
      },
    },
    {
      name: "a peer that starts late is reached",
      run: async (subject) => {
        const { clock } = subject;
        const one = await Station.open(subject, 1);
        for (let round = 0; round < 20; round++) {
          one.say(2, round);
          await sleep(clock, 10);
        }
        const two = await Station.open(subject, 2);
        await meet(clock, one, two);
        await closeAll(one, two);
      },
    },
  ];
}

/** The round of the message by which two meet. */
const MEETING = 1;

/** One node: its transport, and what it was told. */
class Station {
  readonly id: NodeId;
  readonly transport: RaftTransport;
  readonly messages: Message[] = [];
  /** Messages as text, each once. */
  readonly heard: Set<string> = new Set();
  readonly lost: NodeId[] = [];
  onReceived: () => void = () => undefined;

  private constructor(id: NodeId, transport: RaftTransport) {
    this.id = id;
    this.transport = transport;
    transport.start({
      received: (messages) => {
        this.onReceived();
        this.messages.push(...messages);
        for (const message of messages) this.heard.add(textOf(message));
      },
      peerLost: (node) => void this.lost.push(node),
    });
  }

  static async open(subject: TransportSubject, id: NodeId): Promise<Station> {
    return new Station(id, await subject.open(id));
  }

  say(to: NodeId, round: number): void {
    this.transport.send(to, [numberedMessage(this.id, to, round)]);
  }

  hears(from: NodeId, round: number): boolean {
    return this.heard.has(textOf(numberedMessage(from, this.id, round)));
  }
}

/** Until `to` hears `from`. */
async function meet(clock: Clock, from: Station, to: Station): Promise<void> {
  const isMet = (): boolean => to.hears(from.id, MEETING);
  await checkComesTrue(clock, `node ${to.id} hears node ${from.id}`, isMet, () => {
    from.say(to.id, MEETING);
  });
}

/** Sends once, and again only after the sender was told of a loss: on a busy machine a peer can seem silent. */
function oncePerConnection(from: Station, send: () => void): () => void {
  let lossCount = -1;
  return () => {
    if (lossCount === from.lost.length) return;
    lossCount = from.lost.length;
    send();
  };
}

async function closeAll(...stations: readonly Station[]): Promise<void> {
  for (const { transport } of stations) await transport.close();
}
