import { CancelSource } from "@kvs/env";
import { expect, test } from "vitest";
import { ServiceStore } from "../wiring/service-store.ts";
import { type Service, refusal } from "../wiring/service.ts";
import { namesIn } from "./object-store-cases.ts";
import { readObject } from "./read-object.ts";

const BYTES = Uint8Array.of(1);
const never = (): Promise<never> => new Promise(() => {});

/** A store over a service that ignores its signals, and explains every error as a taken name. */
function storeOver(service: Partial<Service>, timeoutMs = 300_000): ServiceStore {
  const silent: Service = {
    mayOverwrite: false,
    put: never,
    remove: never,
    async *get() {
      yield BYTES;
      await never();
    },
    async *pages() {
      yield await never();
    },
    explain: () => refusal("TARGET_OBJECT_EXISTS"),
    close() {},
  };
  return new ServiceStore({ ...silent, ...service }, { url: "s3://shop", timeoutMs });
}

test("each request has a time limit, after which only a change has an unknown outcome", async () => {
  const store = storeOver({}, 1);

  const late = { code: "TARGET_UNREACHABLE", retryable: true };
  await expect(store.create("a", BYTES)).rejects.toMatchObject({ ...late, outcome: "unknown" });
  await expect(store.delete("a")).rejects.toMatchObject({ ...late, outcome: "unknown" });
  await expect(readObject(store, "a")).rejects.toMatchObject({ ...late, outcome: "none" });
  await expect(namesIn(store, "")).rejects.toMatchObject({ ...late, outcome: "none" });
});

test("a service that overwrites gets no object, and is checked again at the next call", async () => {
  const names = new Set<string>();
  let isMended = false;
  async function put(name: string): Promise<void> {
    if (isMended && names.has(name)) throw new Error("taken");
    names.add(name);
  }
  const store = storeOver({ mayOverwrite: true, put });

  await expect(store.create("a", BYTES)).rejects.toMatchObject({ code: "TARGET_UNSUPPORTED" });
  isMended = true;
  await store.create("b", BYTES);

  expect([...names]).toEqual([".create-only", "b"]);
});

test("callers share one check, and the first one's cancellation does not end it for the others", async () => {
  const answer = Promise.withResolvers<void>();
  const puts: string[] = [];
  async function put(name: string): Promise<void> {
    puts.push(name);
    if (name.startsWith(".")) await answer.promise;
  }
  const store = storeOver({ mayOverwrite: true, put });
  const source = new CancelSource();
  const [first, second] = [
    store.create("a", BYTES, { signal: source.signal }),
    store.create("b", BYTES),
  ];

  source.cancel();
  await expect(first).rejects.toThrow(/CANCELED/);
  answer.reject(new Error("taken"));
  await second;
  await store.create("c", BYTES);

  expect(puts).toEqual([".create-only", "b", "c"]);
});

test("a listing out of order is refused", async () => {
  const store = storeOver({
    async *pages() {
      yield [{ name: "b", bytes: 1 }];
      yield [{ name: "a", bytes: 1 }];
    },
  });

  await expect(namesIn(store, "")).rejects.toMatchObject({ code: "TARGET_UNSUPPORTED" });
});
