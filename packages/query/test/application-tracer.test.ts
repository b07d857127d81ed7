import { expect, onTestFinished, test } from "vitest";
import { open } from "../wiring/open.ts";

const API_KEY = Symbol.for("opentelemetry.js.api.1");

/**
 * Stands in for what `@opentelemetry/api` registers. Its SDK calls the application's samplers and span processors within
 * these calls, and lets their errors through.
 */
class FaultyApi {
  callCount = 0;
  /** The number of the call that throws. */
  failing = -1;
  readonly trace = { getTracer: () => this.#call({ startSpan: () => this.#call(this.#span()) }) };
  readonly context = { active: () => this.#call(this.#context()) };

  #context(): object {
    return {
      getValue: () => this.#call(this.#span()),
      setValue: () => this.#call(this.#context()),
    };
  }

  #span(): object {
    const ids = { traceId: "1".repeat(32), spanId: "2".repeat(16), traceFlags: 1 };
    const done = (): void => this.#call(undefined);
    return {
      spanContext: () => this.#call(ids),
      isRecording: () => this.#call(true),
      setAttribute: done,
      setStatus: done,
      end: done,
    };
  }

  #call<T>(result: T): T {
    if (this.callCount++ === this.failing) throw new Error("a fault of the application's tracer");
    return result;
  }
}

test("a tracer of the application that throws, in whichever call, fails no request", async () => {
  await using db = await open(":memory:");
  const api = new FaultyApi();
  Reflect.set(globalThis, API_KEY, api);
  onTestFinished(() => void Reflect.deleteProperty(globalThis, API_KEY));
  const work = async (round: number): Promise<void> => {
    const holder = await db.begin({ mode: "pessimistic" });
    await holder.put("locked", "first");
    const waiting = db.kv.put("locked", round);
    await holder.commit();
    await waiting;
    expect(await db.kv.get("locked")).toBe(round);
    const items = db.collection("items");
    await items.insertOne({ _id: `${round}` });
    await expect(items.insertOne({ _id: `${round}` })).rejects.toHaveProperty("outcome", "none");
    expect(await items.find({ filter: { _id: `${round}` } }).toArray()).toHaveLength(1);
  };

  await work(-1);
  const callCount = api.callCount;
  for (let failing = 0; failing < callCount; failing++) {
    Object.assign(api, { callCount: 0, failing });
    await work(failing);
  }

  expect(callCount).toBeGreaterThan(50);
});
