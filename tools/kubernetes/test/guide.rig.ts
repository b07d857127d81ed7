/** Runs the commands of docs/operating/kubernetes.md in one shell, as a reader would. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { buildOperatorImage, buildServerImage } from "./images.ts";
import { INSTALL_MS, Kubernetes, ROOT, canUnshare } from "./kubernetes.ts";

const VERSION = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")).version;
const ORDER = '{"_id":"A-1","total":30';

test.runIf(canUnshare)(
  "the guide's commands go from nothing to a service with a restored copy, a tenant and a promoted standby",
  { timeout: 2 * INSTALL_MS },
  async () => {
    const page = readFileSync(join(ROOT, "docs/operating/kubernetes.md"), "utf8");
    const blocks = Array.from(page.matchAll(/^```sh\n(.*?)^```$/gms), ([, block]) => block!);
    const kubernetes = await Kubernetes.start();
    onTestFinished(() => kubernetes.stop());
    kubernetes.addImage(`kvs:${VERSION}`, await buildServerImage(join(kubernetes.folder, "kvs")));
    kubernetes.addImage(
      `kvs-operator:${VERSION}`,
      await buildOperatorImage(join(kubernetes.folder, "operator")),
    );

    const output = await kubernetes.shell(
      `{\n${blocks.join("")}} | tee ${kubernetes.folder}/logs/guide.log`,
    );

    // The restored copy and the promoted standby each print the order.
    expect(output.split("\n").filter((line) => line.startsWith(ORDER))).toHaveLength(2);
    expect(await kubernetes.get("kvscluster west")).toMatchObject({ status: { role: "primary" } });
    expect(await kubernetes.get("secret acme-connection")).toHaveProperty("data.mongodb-url");
  },
);
