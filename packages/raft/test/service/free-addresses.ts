import { randomInt } from "node:crypto";
import { createServer } from "node:net";

/** Loopback addresses that nobody listens on. Their ports lie below those that the system hands out. */
export async function freeAddresses(count: number): Promise<string[]> {
  const addresses = new Set<string>();
  while (addresses.size < count) {
    const port = randomInt(10_000, 30_000);
    await new Promise<void>((resolve) => {
      const server = createServer().once("error", () => resolve());
      server.listen(port, "127.0.0.1", () => {
        addresses.add(`127.0.0.1:${port}`);
        server.close(() => resolve());
      });
    });
  }
  return [...addresses];
}
