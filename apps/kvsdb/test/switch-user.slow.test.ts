/** What hooks and TanStack collections do when the login changes. packages/client tests `reauthenticate` itself. */
import { setImmediate } from "node:timers/promises";
import { CancelSource, KvsError } from "@kvs/env";
import { type DatabaseExecutor, ExecutorDatabase } from "@kvs/protocol";
import { createCollection } from "@tanstack/db";
import { parseHTML } from "linkedom";
import { type ReactNode, createElement } from "react";
import { createRoot } from "react-dom/client";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { open } from "../src/index.ts";
import { useLiveQuery } from "../src/react.ts";
import { kvsCollectionOptions } from "../src/tanstack.ts";

interface Note {
  readonly _id: string;
  readonly owner: string;
}

const { window, document } = parseHTML("<html><body></body></html>");
vi.stubGlobal("window", window);

afterAll(async () => {
  // React reads `window` in the tasks that it has scheduled.
  for (let turn = 0; turn < 50; turn++) await setImmediate();
  vi.unstubAllGlobals();
});

/** A handle whose user changes as that of a client does. Requests wait while `gate` is pending. */
async function newPage() {
  const root = await open(":memory:");
  onTestFinished(() => root.close());
  const stored = root.collection<Note>("notes");
  await stored.insertMany([
    { _id: "a1", owner: "ada" },
    { _id: "b1", owner: "bob" },
  ]);
  await stored.setRules({ read: { owner: "$$user.sub" }, write: {} });
  const network = { gate: Promise.resolve() };
  let login = { sub: "ada" as string | undefined, end: new CancelSource() };
  const send = async <T>(call: (executor: DatabaseExecutor) => T): Promise<Awaited<T>> => {
    const { sub, end } = login;
    await network.gate;
    if (end.signal.aborted) throw end.signal.reason;
    if (sub === undefined) throw new KvsError("UNAUTHENTICATED", "signed out", { outcome: "none" });
    return await call((root.as({ sub }) as unknown as ExecutorDatabase).executor);
  };
  const db = new ExecutorDatabase(root.name, {
    ...(root as unknown as ExecutorDatabase).environment,
    executor: {
      execute: (request, context) => send((inner) => inner.execute(request, context)) as never,
      begin: (options) => send((inner) => inner.begin(options)),
    },
    loginEnd: () => login.end.signal,
    close: async () => {},
  });
  const signIn = (sub: string | undefined): void => {
    const { end } = login;
    login = { sub, end: new CancelSource() };
    end.cancel(new KvsError("LOGIN_CHANGED", "the login has changed", { outcome: "none" }));
  };
  const holdRequests = (): (() => void) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    network.gate = promise;
    return resolve;
  };
  return { db, stored, signIn, holdRequests };
}

test("a hook drops its documents before any answer, and follows each later login", async () => {
  const { db, signIn, holdRequests } = await newPage();
  function Notes(): ReactNode {
    const { documents, error } = useLiveQuery(() => db.collection<Note>("notes").find(), []);
    return error?.message ?? documents?.map(({ _id }) => _id).join() ?? "loading";
  }
  const container = document.createElement("div");
  const root = createRoot(container);
  onTestFinished(() => root.unmount());
  const shows = (text: string) => expect.poll(() => container.textContent).toContain(text);
  root.render(createElement(Notes));
  await shows("a1");

  const release = holdRequests();
  signIn(undefined);

  await shows("loading");
  release();
  await shows("signed out");
  signIn("bob");
  await shows("b1");
});

test("a TanStack collection drops its rows before any answer, and follows each later login", async () => {
  const { db, signIn, holdRequests } = await newPage();
  const notes = createCollection(kvsCollectionOptions<Note>(db, "notes"));
  onTestFinished(() => notes.cleanup());
  await notes.preload();
  const state = () => `${notes.status} ${[...notes.keys()].join()}`;

  const release = holdRequests();
  signIn(undefined);

  expect(notes.size).toBe(0);
  release();
  await expect.poll(state).toBe("error ");
  signIn(undefined);
  signIn("bob");
  await expect.poll(state).toBe("ready b1");
});

test("waiting mutations of a TanStack collection are rolled back, and not written as the next user", async () => {
  const { db, stored, signIn, holdRequests } = await newPage();
  const notes = createCollection(kvsCollectionOptions<Note>(db, "notes"));
  onTestFinished(() => notes.cleanup());
  await notes.preload();
  const release = holdRequests();
  const persisted = ["a2", "a3", "a4"].map((_id) =>
    notes.insert({ _id, owner: "ada" }).isPersisted.promise.catch((error: unknown) => error),
  );

  signIn("bob");
  release();

  for (const each of persisted) expect(await each).toMatchObject({ code: "LOGIN_CHANGED" });
  await notes.insert({ _id: "b2", owner: "bob" }).isPersisted.promise;
  expect([...notes.keys()].toSorted()).toEqual(["b1", "b2"]);
  expect(await stored.distinct("_id")).toEqual(["a1", "b1", "b2"]);
});
