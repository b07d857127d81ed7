import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, type Socket, createServer } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import { runCommand } from "../src/run-command.ts";

const hasPs = spawnSync("ps", ["-A"]).status === 0;

/**
 * Runs a program that starts a child. Both ignore SIGINT. The child holds a connection, which closes
 * only when the child ends, and makes its parent exit when it receives data.
 */
async function startFamily(detached: boolean) {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const child = `process.on("SIGINT", () => {});
    net.connect(${(server.address() as AddressInfo).port}, "127.0.0.1").pipe(process.stdout);`;
  const parent = `process.on("SIGINT", () => {});
    child_process.spawn(process.execPath, ["-e", ${JSON.stringify(child)}], { detached: ${detached} })
      .stdout.on("data", () => process.exit(0));`;
  const stop = new AbortController();
  const result = runCommand("node", ["-e", parent], {
    cwd: import.meta.dirname,
    stop: stop.signal,
  });
  const [socket] = (await once(server, "connection")) as [Socket];
  onTestFinished(() => void socket.destroy());
  return { stop, result, socket: socket.resume() };
}

// Windows has no process groups.
describe.skipIf(process.platform === "win32")("runCommand with a stop signal", () => {
  test.runIf(hasPs)(
    "kills a detached descendant that ignores SIGINT when it is aborted",
    async () => {
      const { stop, result, socket } = await startFamily(true);

      stop.abort();

      expect((await result).output).toContain("SIGKILL");
      await expect.poll(() => socket.closed).toBe(true);
    },
  );

  test("kills a child that the program leaves behind when it exits", async () => {
    const { result, socket } = await startFamily(false);

    socket.write("exit");

    expect((await result).exitCode).toBe(0);
    await expect.poll(() => socket.closed).toBe(true);
  });
});
