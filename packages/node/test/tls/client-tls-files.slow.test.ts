import { mkdir, rename, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ClientTlsFiles } from "../../src/tls/client-tls-files.ts";
import { hasOpenssl, makeCertificates } from "../certificates.ts";
import { tempFolder } from "../temp-folder.ts";

test.skipIf(!hasOpenssl || process.platform === "win32")(
  "files are followed through a swapped link, and kept while they are cut off, missing or do not match",
  async () => {
    const { server: first, client: second } = makeCertificates();
    const folder = await tempFolder();
    const paths = { certificate: join(folder, "data/cert"), key: join(folder, "data/key") };
    const publish = async (name: string, { certificate, key }: typeof first): Promise<void> => {
      await mkdir(join(folder, name));
      await writeFile(join(folder, name, "cert"), certificate);
      await writeFile(join(folder, name, "key"), key);
      await symlink(name, join(folder, "next"));
      await rename(join(folder, "next"), join(folder, "data"));
    };
    await publish("first", first);
    const reasons: string[] = [];
    const files = new ClientTlsFiles(paths, first, (reason) => void reasons.push(reason));
    onTestFinished(() => files.close());

    await writeFile(paths.certificate, second.certificate.slice(0, 200));
    await files.reload();
    await writeFile(paths.certificate, second.certificate);
    await files.reload();
    await rm(paths.key);
    await files.reload();

    expect(files.texts).toEqual(first);
    expect(reasons.join("\n")).toMatch(/cert.*truncated.*\n.*key.*\n.*key.*ENOENT/s);
    await publish("second", second);
    await expect
      .poll(() => files.texts)
      .toEqual({ certificate: second.certificate, key: second.key });
  },
);
