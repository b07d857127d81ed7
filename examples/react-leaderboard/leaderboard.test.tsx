import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { connect } from "kvsdb/web";
import { parseHTML } from "linkedom";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { Leaderboard } from "./leaderboard.tsx";

const PATIENCE = { timeoutMs: 120_000, connectTimeoutMs: 120_000 };

test("the list stays right through a restart of the server", { timeout: 600_000 }, async () => {
  const folder = await mkdtemp(join(tmpdir(), "leaderboard-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const { server, url } = await startServer(folder, "0");
  await using writer = await connect(url, PATIENCE);
  await using db = await connect(url, PATIENCE);
  const score = (_id: string, points: number): Promise<unknown> =>
    writer.collection("teams").updateOne({ _id }, { $set: { points } }, { upsert: true });
  const { window, document } = parseHTML("<html><body></body></html>");
  vi.stubGlobal("window", window);
  const rows = (): string[] => Array.from(document.querySelectorAll("li"), (li) => li.textContent);
  const shown = () => expect.poll(rows, { timeout: 120_000 });
  await Promise.all([score("Red", 3), score("Green", 2), score("Blue", 1)]);

  const root = createRoot(document.body);
  root.render(
    <StrictMode>
      <Leaderboard db={db} size={2} />
    </StrictMode>,
  );
  await shown().toEqual(["Red 3+1", "Green 2+1"]);
  await score("Green", 4);
  await shown().toEqual(["Green 4+1", "Red 3+1"]);

  await kill(server);
  expect(rows()).toEqual(["Green 4+1", "Red 3+1"]);
  await startServer(folder, new URL(url).port);
  await score("Blue", 5);
  await shown().toEqual(["Blue 5+1", "Green 4+1"]);
  root.unmount();
});

async function startServer(
  folder: string,
  port: string,
): Promise<{ server: ChildProcess; url: string }> {
  const flags = [`--port=${port}`, `--data-dir=${folder}`, "--log-format=text", "--log-level=warn"];
  const server = spawn("kvs-server", flags, { stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => kill(server));
  for await (const line of createInterface(server.stdout)) {
    const [url] = /kvs:\/\/\S+/.exec(line) ?? [];
    if (url !== undefined) return { server, url };
  }
  throw new Error("the server has ended before it listened");
}

async function kill(server: ChildProcess): Promise<void> {
  if (server.kill("SIGKILL")) await once(server, "exit");
}
