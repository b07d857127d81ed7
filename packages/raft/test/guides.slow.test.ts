import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

import { examplesOf, withExample } from "./examples.ts";
import { freeAddresses } from "./service/free-addresses.ts";

test("the guide's ticket service never repeats a number, also after kill -9", async () => {
  const [example] = await examplesOf("../../../docs/layers/raft.md", "js");
  const addresses = await freeAddresses(3);
  const program = example!.replaceAll(
    /127\.0\.0\.1:710(\d)/g,
    (_, id: string) => addresses[Number(id) - 1]!,
  );
  const children: ChildProcess[] = [];
  const kill = async (child: ChildProcess): Promise<unknown> =>
    child.kill("SIGKILL") && (await once(child, "exit"));

  await withExample(program, async (file) => {
    const ticketOf = (self: number): Promise<number> =>
      new Promise((resolve, reject) => {
        const child = spawn(process.execPath, [file, String(self)], { cwd: dirname(file) });
        children.push(child.once("exit", () => reject(new Error(`node ${self} ended`))));
        child.stdout.on("data", (text) => {
          const ticket = /my ticket: (\d+)/.exec(String(text))?.[1];
          if (ticket !== undefined) resolve(Number(ticket));
        });
      });
    try {
      expect(new Set(await Promise.all([1, 2, 3].map(ticketOf)))).toEqual(new Set([1, 2, 3]));
      await kill(children[0]!);
      expect(await ticketOf(1)).toBe(4);
    } finally {
      await Promise.all(children.map(kill));
    }
  });
});

test("the examples of one replica and of the core alone run", async () => {
  const examples = await examplesOf("../../../docs/raft.md", "ts");
  const run = (file: string) =>
    promisify(execFile)(process.execPath, [file], { cwd: dirname(file) });

  const outputs = await Promise.all(examples.map((example) => withExample(example, run)));

  expect(outputs.map(({ stdout }) => stdout)).toEqual(["5\n", ""]);
});
