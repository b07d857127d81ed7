import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Environment, noTrace } from "@kvs/env/internal";
import { expect, onTestFinished, test } from "vitest";
import { loadAcrossPeers } from "../src/load-across-peers.ts";
import { SettingFiles } from "../src/settings/setting-files.ts";

/** The names of the peers in a file. Nothing connects, so no environment is used. */
async function peersIn(text: string | undefined): Promise<string[]> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-peers-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const acrossPeersFile = join(folder, "peers");
  if (text !== undefined) await writeFile(acrossPeersFile, text);
  const files = new SettingFiles(noTrace, { acrossPeersFile });
  onTestFinished(() => files.close());
  const peers = await loadAcrossPeers({} as Environment, files, undefined);
  return peers.map(({ name }) => name);
}

test("each node of each line is a peer", async () => {
  const text = "# stock\r\nkvss://peer:secret@a:1,b:2\r\n\r\n  kvs://c:3/app\n";

  expect(await peersIn(text)).toEqual(["a:1", "b:2", "c:3"]);
});

test.each([
  [undefined, /across\.peers_file: cannot read .* \(ENOENT\)/],
  ["kvs://a:1\nkvs://peer@b:2", /line 2: the URL has a user but no password/],
  ["http://peer:hunter2@a:1", /^(?!.*hunter2).*line 1: /s],
])("a wrong file is refused with its line, and without a password: %s", async (text, message) => {
  await expect(peersIn(text)).rejects.toThrow(message);
});
