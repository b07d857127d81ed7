import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { SlowReads } from "../src/volume/slow-reads.ts";

/** Beside the sources, because the temporary folder may be in memory. */
const PARENT = join(import.meta.dirname, "../node_modules/.cache");

const READERS = {
  readSync: "fs.readSync(fd, Buffer.alloc(8), 0, 8, 0)",
  read: "fs.read(fd, Buffer.alloc(8), 0, 8, 0, () => {})",
  readv: "fs.readv(fd, [Buffer.alloc(4), Buffer.alloc(4)], 0, () => {})",
};

test.for(Object.entries(READERS))(
  "%s is delayed only while delays are on, and only if it has to ask the disk",
  async ([, reader]) => {
    mkdirSync(PARENT, { recursive: true });
    const folder = mkdtempSync(join(PARENT, "slow-reads-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, "data");
    writeFileSync(file, "x".repeat(4096), { flush: true });
    const slowReads = SlowReads.create(folder);
    if (typeof slowReads === "string") throw new Error(slowReads);
    const script = `const fd = fs.openSync(process.argv[1]); ${reader}`;
    const [program, ...parameters] = [...slowReads.command, process.execPath, "-e", script, file];
    const evict = (): unknown =>
      execFileSync("dd", [`if=${file}`, "iflag=nocache", "count=0", "status=none"]);
    const readAndCount = async (): Promise<number> => {
      execFileSync(program, parameters);
      return slowReads.count;
    };

    evict();
    const withoutDelays = await readAndCount();
    const cached = await slowReads.during(1, readAndCount);
    evict();
    const uncached = await slowReads.during(1, readAndCount);

    expect([withoutDelays, cached, uncached]).toEqual([0, 0, 1]);
  },
);
