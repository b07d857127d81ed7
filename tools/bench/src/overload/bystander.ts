/** A client that puts an unrelated key at a fixed rate. This file is also its process's program. */
import { type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { connect } from "@kvs/client";
import { offerAtRate } from "../load.ts";
import { endChild, startChild } from "../servers/child-process.ts";
import { percentileOf } from "../statistics.ts";
import { CallTally } from "./call-tally.ts";

const PUTS_PER_S = 50;
const WARM_UP_PUTS = 20;
/** A failed put counts as at least the client's default timeout, so that a refusal is not fast. */
const FAILED_MS = 10_000;

export interface BystanderResult {
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Failed puts, by "CODE/outcome". */
  readonly errors: Readonly<Record<string, number>>;
}

/** It has its own process, because the event loop of the load generator is saturated. */
export class Bystander implements AsyncDisposable {
  readonly #process: ChildProcess;
  readonly #exit: Promise<unknown>;

  private constructor(url: string) {
    this.#process = startChild(process.execPath, [import.meta.filename, url], {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    this.#exit = once(this.#process, "exit");
  }

  /** Starts the process, and waits until it is connected. */
  static async start(url: string): Promise<Bystander> {
    const bystander = new Bystander(url);
    await bystander.#nextMessage();
    return bystander;
  }

  /** Puts for this long, and waits for all responses. The caller may await the result later. */
  putFor(durationMs: number): Promise<BystanderResult> {
    this.#process.send(durationMs);
    const result = this.#nextMessage() as Promise<BystanderResult>;
    result.catch(() => undefined);
    return result;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return endChild(this.#process);
  }

  async #nextMessage(): Promise<unknown> {
    const failure = this.#exit.then(() => {
      throw new Error("the bystander's process ended without a response");
    });
    return (await Promise.race([once(this.#process, "message"), failure]))[0];
  }
}

async function runBystander(url: string): Promise<void> {
  process.once("disconnect", () => process.exit());
  const { kv } = await connect(url);
  for (let index = 0; index < WARM_UP_PUTS; index++) await kv.put("bystander", index);
  process.send!("ready");
  const [durationMs] = (await once(process, "message")) as [number];

  const tally = new CallTally();
  const timePut = async (index: number, dueMs: number): Promise<number> => {
    const hasSucceeded = await tally.track(kv.put("bystander", index));
    return Math.max(performance.now() - dueMs, hasSucceeded ? 0 : FAILED_MS);
  };
  const puts: Promise<number>[] = [];
  const isOver = (): boolean => puts.length >= (PUTS_PER_S * durationMs) / 1000;
  await offerAtRate(PUTS_PER_S, isOver, (index, dueMs) => void puts.push(timePut(index, dueMs)));
  const latenciesMs = await Promise.all(puts);
  tally.throwUnexpected();
  process.send!({
    p50Ms: percentileOf(latenciesMs, 50),
    p99Ms: percentileOf(latenciesMs, 99),
    errors: tally.errors,
  } satisfies BystanderResult);
}

if (import.meta.main) await runBystander(process.argv[2]!);
