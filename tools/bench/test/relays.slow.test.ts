import { once } from "node:events";
import { type AddressInfo, type Socket, createConnection, createServer } from "node:net";
import { spawn } from "node:child_process";
import { freePorts } from "@kvs/server-app/testing";
import { expect, test } from "vitest";
import { hasProc } from "../../toolchain/process-stat.ts";
import { Relays } from "../src/servers/relays.ts";

/** Connects to a port, says a word, and tells what it hears, until its standard input ends. */
const CALLER = `
  const socket = require("node:net").connect(Number(process.argv[1]), "127.0.0.1");
  socket.write("a");
  socket.on("data", (bytes) => process.stdout.write(bytes));
  process.stdin.on("data", (bytes) => socket.write(bytes)).on("end", () => process.exit());
`;

test.runIf(hasProc)(
  "what a process sends and is sent is swallowed without a word, and arrives when all is mended",
  async () => {
    const echo = createServer((socket) => socket.pipe(socket)).listen(0, "127.0.0.1");
    await once(echo, "listening");
    const [port] = (await freePorts(1)) as [number];
    const relays = await Relays.open([port], [(echo.address() as AddressInfo).port]);
    const caller = spawn(process.execPath, ["-e", CALLER, String(port)]);
    caller.stdout.setEncoding("utf8");
    const other = createConnection(port, "127.0.0.1");
    expect(await once(caller.stdout, "data")).toEqual(["a"]);

    relays.swallow(caller.pid!, 1);
    caller.stdin.write("b");
    await say(other, "x"); // others are heard: so "b" had the time to arrive, were it not swallowed
    await say(other, "y");
    const heard = caller.stdout.read() as unknown;
    const mended = once(caller.stdout, "data");
    relays.mend();

    expect(heard).toBeNull();
    expect(await mended).toEqual(["b"]);
    caller.stdin.end();
    other.destroy();
    await once(caller, "exit");
    relays.close();
    echo.close();
  },
);

async function say(socket: Socket, word: string): Promise<void> {
  const heard = once(socket, "data");
  socket.write(word);
  expect(String((await heard)[0])).toBe(word);
}
