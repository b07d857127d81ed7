/** The compression thread. Its first message says that it runs. */
import { parentPort, workerData } from "node:worker_threads";
import { type Answer, type Question, readSlot, writeSlot } from "./compression-calls.ts";
import { nodeCompressors } from "../node-compressors.ts";

const memory = workerData as SharedArrayBuffer;

parentPort!.on("message", (question: Question) => parentPort!.postMessage(answerTo(question), []));
parentPort!.postMessage("started", []);

function answerTo({ slot, lengths, method }: Question): Answer {
  const results = readSlot(memory, slot, lengths).map((plain) =>
    nodeCompressors[method].compress(plain),
  );
  return writeSlot(memory, slot, results);
}
