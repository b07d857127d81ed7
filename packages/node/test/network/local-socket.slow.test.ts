import { type ByteStream, type LocalListener } from "@kvs/env";
import { chmod, mkdir, mkdtemp, readdir, rm, stat, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { createNodeEnvironment } from "../../src/index.ts";

const { network } = createNodeEnvironment();

afterEach(() => void vi.unstubAllEnvs());

function echo(stream: ByteStream): void {
  stream.start({ data: (chunk) => void stream.write(chunk), closed: () => undefined });
}

async function listen(replaces?: string): Promise<LocalListener> {
  const listener = await network.listenLocal!({ stream: echo, replaces });
  onTestFinished(() => listener.close());
  return listener;
}

async function roundTrip(address: string, folder?: string): Promise<number[]> {
  const stream = await network.connectLocal!(address, folder);
  const chunk = await new Promise<Uint8Array>((data) => {
    stream.start({ data, closed: () => undefined });
    stream.write(Uint8Array.of(7));
  });
  stream.close();
  return [...chunk];
}

async function scratch(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-local-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

test("a listener answers until it is closed, also after another has claimed to replace it", async () => {
  const listener = await listen();
  await listen(listener.address);

  expect(await roundTrip(listener.address)).toEqual([7]);
  await listener.close();

  await expect(roundTrip(listener.address)).rejects.toMatchObject({ code: "NET_REFUSED" });
});

test.skipIf(process.platform === "win32")(
  "a socket is used only in a private directory that is no link",
  async () => {
    const listener = await listen();
    const directory = dirname(listener.address);
    const link = join(await scratch(), "kvsdb-linked");
    await symlink(directory, link);
    expect((await stat(directory)).mode & 0o777).toBe(0o700);

    await expect(roundTrip(join(link, "socket"))).rejects.toMatchObject({ code: "NET_DENIED" });
    await chmod(directory, 0o755);
    await expect(roundTrip(listener.address)).rejects.toMatchObject({ code: "NET_DENIED" });

    await listener.close();
    await expect(stat(directory)).rejects.toMatchObject({ code: "ENOENT" });
  },
);

test.skipIf(process.platform === "win32")(
  "a long TMPDIR is avoided, and the directory of a dead listener is removed",
  async () => {
    const dead = join(await scratch(), "kvsdb-killed");
    await mkdir(dead, { mode: 0o700 });
    const long = join(await scratch(), "x".repeat(100));
    await mkdir(long);
    vi.stubEnv("TMPDIR", long);

    const { address } = await listen(join(dead, "socket"));

    expect(await roundTrip(address)).toEqual([7]);
    expect(address.length).toBeLessThan(104);
    await expect(stat(dead)).rejects.toMatchObject({ code: "ENOENT" });
  },
);

test.skipIf(process.platform === "win32")(
  "a socket that was cleaned away is made anew",
  async () => {
    const listener = await listen();

    await rm(dirname(listener.address), { recursive: true });

    await expect.poll(() => roundTrip(listener.address)).toEqual([7]);
    await listener.close();
    await expect(stat(dirname(listener.address))).rejects.toMatchObject({ code: "ENOENT" });
  },
);

test.skipIf(process.platform !== "linux").concurrent.for([1, 150])(
  "a process with other temporary files comes through the folder, whose name has %i characters",
  async (length, context) => {
    const top = await mkdtemp(join(tmpdir(), "kvs-local-"));
    const folder = join(top, "f".repeat(length));
    await mkdir(join(folder, "kvsdb-deadly"), { recursive: true });
    const listener = await network.listenLocal!({ stream: echo, folder });
    context.onTestFinished(() => listener.close().then(() => rm(top, { recursive: true })));
    // What that process sees at the address: nothing.
    const hidden = join(top, "private", basename(dirname(listener.address)), "socket");

    await context
      .expect(roundTrip(hidden, folder))
      .rejects.toMatchObject({ code: "NET_REFUSED", retryable: true });

    await context.expect.poll(() => roundTrip(hidden, folder)).toEqual([7]);
    await listener.close();
    context.expect(await readdir(folder)).toEqual([]);
  },
);
