/**
 * The cluster's name server (RFC 1035). It knows only records of type A.
 *
 *     0 id | 2 flags | 4 questions | 6 answers | 8 and 10 other records | 12 labels, 0, type, class | answers
 */
import { createSocket } from "node:dgram";
import { GATEWAY } from "./network.ts";

const HEADER_BYTES = 12;
const TYPE_A = 1;
/** An authoritative answer of a server that offers recursion. */
const ANSWER_FLAGS = 0x8580;
const NO_SUCH_NAME = 3;
/** A pointer to the question's name, type A, class IN, five seconds to live, and four bytes of data. */
const RECORD_START = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 5, 0, 4];

type Lookup = (name: string) => readonly string[];

export function serveNames(addressesOf: Lookup): void {
  const socket = createSocket("udp4").bind(53, GATEWAY);
  socket.on("message", (query, { port, address }) => {
    // The pod that asked may be gone.
    socket.send(answerTo(query, addressesOf), port, address, () => {});
  });
}

export function answerTo(query: Buffer, addressesOf: Lookup): Buffer {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (; query[at]! > 0; at += 1 + query[at]!) {
    labels.push(query.toString("latin1", at + 1, at + 1 + query[at]!));
  }
  const addresses = addressesOf(labels.join(".").toLowerCase());
  const answers = query.readUInt16BE(at + 1) === TYPE_A ? addresses : [];

  const start = Buffer.from(query.subarray(0, at + 5)).fill(0, 6, HEADER_BYTES);
  start.writeUInt16BE(ANSWER_FLAGS | (addresses.length === 0 ? NO_SUCH_NAME : 0), 2);
  start.writeUInt16BE(answers.length, 6);
  const records = answers.flatMap((address) => [
    ...RECORD_START,
    ...address.split(".").map(Number),
  ]);
  return Buffer.concat([start, Buffer.from(records)]);
}
