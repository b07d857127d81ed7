import { type Environment } from "@kvs/env";

/** What WebSocket puts before a short frame of the side that connected. */
const FRAME_HEAD_BYTES = 6;

/** What one node exchanged with the others. */
export interface Traffic {
  sentBytes: number;
  /** Frames and answers of HTTP, sent and received. */
  messages: number;
}

/** Counts what nodes send each other: the bytes of TCP streams, without the headers of packets. */
export class TrafficMeter {
  #counts = new Map<string, Traffic>();

  /** What each node has exchanged since the last call. */
  take(): ReadonlyMap<string, Traffic> {
    const counts = this.#counts;
    this.#counts = new Map();
    return counts;
  }

  /** The same world, with a network that counts. A node sends to a peer only over connections that it opened. */
  watch(name: string, environment: Environment): Environment {
    const { network } = environment;
    return {
      ...environment,
      network: {
        listen: (options) => network.listen(options),
        connect: async (url, options) => {
          const connection = await network.connect(url, options);
          const { hostname } = new URL(url);
          const send = connection.send.bind(connection);
          connection.send = (frame) => {
            this.#count(name, hostname, FRAME_HEAD_BYTES + frame.length);
            return send(frame);
          };
          return connection;
        },
        request: async (url, options) => {
          const response = await network.request(url, options);
          this.#count(new URL(url).hostname, name, response.body?.length ?? 0);
          return response;
        },
      },
    };
  }

  #count(from: string, to: string, bytes: number): void {
    const sender = this.#of(from);
    sender.sentBytes += bytes;
    sender.messages++;
    this.#of(to).messages++;
  }

  #of(name: string): Traffic {
    const traffic = this.#counts.get(name) ?? { sentBytes: 0, messages: 0 };
    this.#counts.set(name, traffic);
    return traffic;
  }
}
