import { connect } from "@kvs/client";
import { MemoryDisk } from "@kvs/env";
import { Gateway } from "@kvs/mongodb";
import { createNodeEnvironment } from "@kvs/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { readCommandLine } from "../../src/settings/command-line.ts";
import { withEngineSettings } from "../../src/settings/engine-settings.ts";
import { loadConfig } from "../../src/settings/load-config.ts";
import { runServer } from "../../src/run-server.ts";
import { type ServerConfig } from "../../src/settings/settings.ts";

test.each([
  [{}, [true, undefined]],
  [
    { KVS_HOT_KEYS: "off", KVS_SHORTCUTS_OFF: "leaf-count, blind-put" },
    [false, ["leaf-count", "blind-put"]],
  ],
])("the variables %j reach the environment", (variables, expected) => {
  const config = loadConfig({ variables, flags: {} });

  const { hasHotKeys, shortcutsOff } = withEngineSettings(createNodeEnvironment(), config);

  expect([hasHotKeys, shortcutsOff]).toEqual(expected);
});

test.each([
  ["blind-puts", 'unknown shortcut "blind-puts"; did you mean "blind-put"?'],
  ["all,blind-puts", 'unknown shortcut "blind-puts"'],
  ["blind-put,", 'unknown shortcut ""'],
  ["blind-put leaf-count", 'unknown shortcut "blind-put leaf-count"'],
])("--shortcuts-off %s is refused", (list, why) => {
  expect(() => configOf(["--shortcuts-off", list])).toThrow(why);
});

test.each(["true", "7", "{ blind-put: true }", "[blind-put, 7]"])(
  "shortcuts_off: %s in the file is refused",
  (value) => {
    const file = { path: "kvs.yaml", text: `engine:\n  shortcuts_off: ${value}\n` };

    expect(() => loadConfig({ variables: {}, flags: {}, file })).toThrow(
      /engine\.shortcuts_off.*is invalid: /,
    );
  },
);

test.each([
  [[], "read"],
  [["--hot-keys", "on"], "read"],
  [["--hot-keys", "off"], "commit"],
])("with the flags %j, a reader whose hot key has changed fails at its %s", async (flags, call) => {
  const world = { ...createNodeEnvironment(), disk: new MemoryDisk() };
  const server = await runServer(world, configOf(flags));
  onTestFinished(() => server.close());
  await using db = await connect(`kvs://127.0.0.1:${server.port}`, { timeoutMs: 120_000 });
  await db.kv.put("hot", 0);
  // A key cools down within seconds, which a busy machine may take for one round.
  using _stopped = vi.spyOn(world.clock, "monotonicMs").mockReturnValue(world.clock.monotonicMs());
  const failures: string[] = [];

  for (let round = 1; round <= 6; round++) {
    const reader = await db.begin();
    await reader.put("order", round);
    await reader.get("hot");
    await db.kv.put("hot", round);
    const isRead = await reader.get("other").then(
      () => true,
      () => false,
    );
    await expect(reader.commit()).rejects.toThrow("TXN_");
    failures.push(isRead ? "commit" : "read");
  }

  expect([failures[0], failures.at(-1)]).toEqual(["commit", call]);
});

test.each([
  [[], 2],
  [["--mongodb-commit-delay", "7ms"], 7],
  [["--mongodb-commit-delay", "0"], 0],
])("the flags %j give the gateway a commit delay of %i ms", async (flags, commitDelayMs) => {
  using start = vi.spyOn(Gateway, "start");
  const world = { ...createNodeEnvironment(), disk: new MemoryDisk() };

  await (await runServer(world, configOf(["--mongodb-port", "0", ...flags]))).close();

  expect(start.mock.calls.map(([, options]) => options.commitDelayMs)).toEqual([commitDelayMs]);
});

function configOf(words: readonly string[]): ServerConfig {
  const small = "--host 127.0.0.1 --port 0 --memory 4MB --wal-segment-size 1MB".split(" ");
  const { flags } = readCommandLine([...small, ...words], "0");
  return loadConfig({ variables: {}, flags });
}
