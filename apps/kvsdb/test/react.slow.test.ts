import { setImmediate } from "node:timers/promises";
import { KvsError } from "@kvs/env";
import { parseHTML } from "linkedom";
import { type ReactNode, StrictMode, createElement, useLayoutEffect } from "react";
import { createRoot } from "react-dom/client";
import { renderToString } from "react-dom/server";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { type LiveOptions, open } from "../src/index.ts";
import { type LiveQueryState, useLiveQuery } from "../src/react.ts";
import { behind } from "./behind.ts";

interface Task {
  readonly _id: string;
  readonly owner: string;
}

const db = await open(":memory:");
const tasks = db.collection<Task>("tasks");
await tasks.insertMany([
  { _id: "a1", owner: "a" },
  { _id: "b1", owner: "b" },
]);

const { window, document } = parseHTML("<html><body></body></html>");
vi.stubGlobal("window", window);

afterAll(async () => {
  await db.close();
  // React reads `window` in the few tasks that it has scheduled, and runs at least one of them in each turn.
  for (let turn = 0; turn < 50; turn++) await setImmediate();
  vi.unstubAllGlobals();
});

type Find = (owner: string) => ReturnType<Parameters<typeof useLiveQuery<Task>>[0]>;

const byOwner = (owner: string) => tasks.find({ filter: { owner }, sort: { _id: 1 } });

function textOf({ documents, error }: LiveQueryState<Task>): string {
  return error?.message ?? documents?.map(({ _id }) => _id).join() ?? "loading";
}

/** Mounts a component under `StrictMode`, and keeps what each of its renders has shown. */
function mount(find: Find, first: string) {
  const renders: string[] = [];
  function List({ owner }: { owner: string }): ReactNode {
    const text = `${owner}: ${textOf(useLiveQuery(() => find(owner), [owner]))}`;
    if (renders.at(-1) !== text) renders.push(text);
    return text;
  }
  const container = document.createElement("div");
  const root = createRoot(container);
  onTestFinished(() => root.unmount());
  const render = (owner: string): void =>
    root.render(createElement(StrictMode, {}, createElement(List, { owner })));
  const shows = (text: string): Promise<void> =>
    expect.poll(() => container.textContent).toContain(text);
  render(first);
  return { renders, render, shows, unmount: () => root.unmount() };
}

test("a component follows its query, and never shows the documents of a former one", async () => {
  const list = mount(byOwner, "a");
  await list.shows("a: a1");
  await tasks.insert({ _id: "a2", owner: "a" });
  await list.shows("a: a1,a2");

  list.render("b");
  await list.shows("b: b1");

  expect(list.renders).toEqual(["a: loading", "a: a1", "a: a1,a2", "b: loading", "b: b1"]);
});

test("renders start no further query, and none is left after the component has gone", async () => {
  const signals: LiveOptions["signal"][] = [];
  const find: Find = (owner) => ({
    live(options) {
      signals.push(options.signal);
      return byOwner(owner).live(options);
    },
  });
  const list = mount(find, "c");
  await list.shows("c: ");
  await tasks.insert({ _id: "c1", owner: "c" });
  await list.shows("c: c1");

  const whileMounted = signals.map((signal) => signal!.aborted);
  list.unmount();

  expect(whileMounted).toEqual([true, false]); // StrictMode runs the effect twice
  expect(signals.map((signal) => signal!.aborted)).toEqual([true, true]);
});

test("a refused query shows its error, and a skipped one stays without documents", async () => {
  const find: Find = (owner) =>
    owner === "" ? undefined : tasks.find({ filter: { $nope: owner } });
  const list = mount(find, "a");
  await list.shows("a: QUERY_UNKNOWN_OPERATOR");

  list.render("");

  await list.shows(": loading");
});

test("while no server answers, the hook shows why and tries again", async () => {
  let isAway = true;
  const list = mount((owner) => {
    if (isAway) throw new KvsError("DEADLINE_EXCEEDED", "no answer", { outcome: "none" });
    return byOwner(owner);
  }, "b");
  await list.shows("b: DEADLINE_EXCEEDED");

  isAway = false;

  await list.shows("b: b1");
});

test("components show a transaction in one render, beside one whose query fails", async () => {
  const slow = behind(db, async ({ collection }) => {
    if (collection === "right") for (let turn = 0; turn < 20; turn++) await setImmediate();
  });
  const container = document.createElement("div");
  const pages = new Set<string>();
  function Count({ name, filter }: { name: string; filter: object }): ReactNode {
    const { documents } = useLiveQuery(() => slow.collection(name).find({ filter }), []);
    useLayoutEffect(() => void pages.add(container.textContent));
    return documents?.length ?? "-";
  }
  const root = createRoot(container);
  onTestFinished(() => root.unmount());
  const filters = Object.entries({ left: {}, failing: { $nope: 1 }, right: {} });
  root.render(filters.map(([name, filter]) => createElement(Count, { key: name, name, filter })));

  for (let count = 0; count < 3; count++) {
    if (count > 0)
      await db.transaction((tx) =>
        Promise.all(["left", "right"].map((name) => tx.collection(name).insert({}))),
      );
    await expect.poll(() => container.textContent).toBe(`${count}-${count}`);
  }

  for (const loading of ["0--", "--0"]) pages.delete(loading); // each hook loads by itself
  expect([...pages]).toEqual(["---", "0-0", "1-1", "2-2"]);
});

test("a slow new hook holds up no other, and begins at their version", async () => {
  const answered = Promise.withResolvers<void>();
  const page = behind(db, async ({ queries }) => {
    if (queries?.some(({ collection }) => collection === "slow")) await answered.promise;
  });
  const find: Find = (name) => page.collection<Task>(name).find();
  const early = mount(find, "early");
  await expect.poll(() => early.renders).toContain("early: ");
  const [slow, late] = [mount(find, "slow"), mount(find, "late")];
  await expect.poll(() => late.renders).toContain("late: ");

  for (const name of ["slow", "early"]) await db.collection(name).insert({ _id: "x" });
  await early.shows("early: x");
  answered.resolve();
  await slow.shows("slow: x");

  expect(slow.renders).toEqual(["slow: loading", "slow: x"]);
});

test("where the server knows no groups, a component follows its query alone", async () => {
  const old = behind(db, async ({ type }) => {
    if (type === "liveAll")
      throw new KvsError("PROTOCOL_UNKNOWN_CODE", "too old", { outcome: "none" });
  });
  const list = mount((owner) => old.collection<Task>("tasks").find({ filter: { owner } }), "b");
  await list.shows("b: b1");

  await tasks.insert({ _id: "b2", owner: "b" });
  await list.shows("b: b1,b2");

  expect(list.renders).toEqual(["b: loading", "b: b1", "b: b1,b2"]);
});

test("a server's render runs no query", () => {
  const find = vi.fn<() => ReturnType<typeof byOwner>>(() => byOwner("a"));

  const html = renderToString(createElement(() => textOf(useLiveQuery(find, []))));

  expect([html, find.mock.calls]).toEqual(["loading", []]);
});

test("a cursor in place of a function is refused with the call to write", () => {
  expect(() => useLiveQuery(byOwner("a") as never, [])).toThrow("useLiveQuery(() => tasks.find(");
});
