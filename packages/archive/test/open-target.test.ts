/** How the SDKs are found and set up, with stand-ins for them. `cloud-targets.rig.ts` uses the real ones. */
import { mkdir, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { beforeEach, expect, test, vi } from "vitest";
import { isArchived, isLocked } from "../src/object-store.ts";
import { openTarget } from "../wiring/index.ts";
import { isolateCredentials } from "../../../tools/toolchain/rigs.services.ts";
import { readObject } from "./read-object.ts";
import { tempFolder } from "./temp-folder.ts";

const STAND_INS = {
  "@azure/identity":
    'exports.DefaultAzureCredential = function () { return { kind: "identity" }; };',
  "@azure/storage-blob": `
    exports.StorageSharedKeyCredential = function (account) { return { kind: "key of " + account }; };
    exports.BlobServiceClient = function (url, credential) {
      const refuse = (code) => () => Promise.reject(Object.assign(new Error(), { statusCode: 409, code }));
      const immutable = refuse("BlobImmutableDueToPolicy");
      const blob = { download: refuse("BlobArchived"), upload: immutable, delete: immutable };
      const container = { getBlockBlobClient: () => blob };
      return { url, getContainerClient() { exports.used = [url, credential?.kind]; return container; } };
    };
    exports.BlobServiceClient.fromConnectionString = (accountName) =>
      ({ accountName, ...new exports.BlobServiceClient("https://" + accountName + "/", { kind: "string" }) });`,
  "@aws-sdk/client-s3": `
    exports.PutObjectCommand = function () { return { middlewareStack: { add() {} } }; };
    exports.S3Client = function (config) {
      const error = Object.assign(new Error("token HIDDEN"), { name: "CredentialsProviderError" });
      // As in the SDK, a client keeps its keys, and the process keeps the file unless it is told not to.
      const { keys } = config.ignoreCache ? exports.file : exports.cachedFile;
      const exists = Object.assign(new Error("taken"), { $metadata: { httpStatusCode: 412 } });
      return { config, send: () => Promise.reject(keys === undefined ? error : exists) };
    };
    exports.cachedFile = {};
    exports.file = {};`,
};

async function installed(...names: (keyof typeof STAND_INS)[]): Promise<string> {
  const folder = await tempFolder();
  for (const name of names) {
    await mkdir(join(folder, "node_modules", name), { recursive: true });
    await writeFile(join(folder, "node_modules", name, "index.js"), STAND_INS[name]);
  }
  return folder;
}

beforeEach(isolateCredentials);

test("a missing SDK is reported at once, with the command that installs it", async () => {
  const [none, blobs] = [await installed(), await installed("@azure/storage-blob")];

  expect(() => openTarget(`s3://shop?sdk_dir=${none}`)).toThrow(/npm install @aws-sdk\/client-s3$/);
  expect(() => openTarget(`azblob://shop?sdk_dir=${none}`)).toThrow(
    /npm install @azure\/storage-blob$/,
  );
  expect(() => openTarget(`azblob://shop?account=one&sdk_dir=${blobs}`)).toThrow(
    /npm install @azure\/identity$/,
  );
  expect(() => openTarget(`azblob://shop?sdk_dir=${blobs}`)).toThrow(/add \?account=NAME/);
});

test("missing credentials of AWS are named as the cause, without the SDK's words", async () => {
  const store = openTarget(`s3://shop?sdk_dir=${await installed("@aws-sdk/client-s3")}`);

  const error: unknown = await store
    .create("a", Uint8Array.of(1))
    .catch((thrown: unknown) => thrown);

  expect(error).toMatchObject({ code: "TARGET_DENIED", outcome: "none" });
  expect(String(error)).toMatch(/^(?!.*HIDDEN).*the SDK found none/);
});

test("credentials of AWS that are renewed in their file are used before a request fails", async () => {
  const folder = await installed("@aws-sdk/client-s3");
  const store = openTarget(`s3://shop?sdk_dir=${folder}`);

  const sdk = createRequire(join(folder, "package.json"))("@aws-sdk/client-s3") as { file: object };
  sdk.file = { keys: "renewed" };

  await expect(store.create("a", Uint8Array.of(1))).rejects.toThrow("TARGET_OBJECT_EXISTS");
});

test("Azure's archived and immutable blobs are named as such, and not as a busy service", async () => {
  vi.stubEnv("AZURE_STORAGE_KEY", "k");
  const store = openTarget(
    `azblob://shop?account=one&sdk_dir=${await installed("@azure/storage-blob")}`,
  );

  await expect(readObject(store, "a")).rejects.toSatisfy(isArchived);
  await expect(store.delete("a")).rejects.toSatisfy(isLocked);
  await expect(store.create("a", Uint8Array.of(1))).rejects.toThrow("TARGET_OBJECT_EXISTS");
});

test("listings of S3 and Azure mark the objects in an archive tier", async () => {
  const folder = await installed("@aws-sdk/client-s3", "@azure/storage-blob");
  const load = createRequire(join(folder, "package.json"));
  const classes = ["DEEP_ARCHIVE", "GLACIER", "GLACIER_IR", "STANDARD"];
  const Contents = classes.map((each) => ({ Key: each.toLowerCase(), StorageClass: each }));
  Object.assign(load("@aws-sdk/client-s3"), {
    ListObjectsV2Command: Object,
    S3Client: class {
      send = () => Promise.resolve({ Contents, IsTruncated: false });
    },
  });
  const blobItems = ["Archive", "Cold", "Hot"].map((accessTier) => ({
    name: accessTier.toLowerCase(),
    properties: { accessTier },
  }));
  const listBlobsFlat = (): object => ({ byPage: () => [{ segment: { blobItems } }] });
  load("@azure/storage-blob").BlobServiceClient.fromConnectionString = () => ({
    url: "",
    getContainerClient: () => ({ listBlobsFlat }),
  });
  vi.stubEnv("AZURE_STORAGE_CONNECTION_STRING", "one");

  const archived: string[] = [];
  for (const scheme of ["s3", "azblob"]) {
    for await (const object of openTarget(`${scheme}://shop?sdk_dir=${folder}`).list(""))
      if (object.isArchived) archived.push(object.name);
  }

  expect(archived).toEqual(["deep_archive", "glacier", "archive"]);
});

const ONE = "https://one.blob.core.windows.net";

test.each([
  ["account=one", {}, [ONE, "identity"]],
  ["", { ACCOUNT: "one", KEY: "" }, [ONE, "identity"]],
  ["account=one", { ACCOUNT: "two", KEY: "k" }, [ONE, "key of one"]],
  ["account=one", { SAS_TOKEN: "?sig=s" }, [`${ONE}?sig=s`, undefined]],
  ["", { CONNECTION_STRING: "two", KEY: "k" }, ["https://two/", "string"]],
  ["account=one", { CONNECTION_STRING: "two" }, [ONE, "identity"]],
])("Azure with %j and %j uses %j", async (query, variables, used) => {
  const folder = await installed("@azure/storage-blob", "@azure/identity");
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(`AZURE_STORAGE_${name}`, value);

  openTarget(`azblob://shop?sdk_dir=${folder}&${query}`);

  expect(createRequire(join(folder, "package.json"))("@azure/storage-blob").used).toEqual(used);
});

test.each([
  ["obeys", 2],
  ["ignores", 3],
  ["misreads", 3],
])("a listing of Azure is complete if the service %s startFrom", async (manner, sent) => {
  const folder = await installed("@azure/storage-blob");
  const sdk = createRequire(join(folder, "package.json"))("@azure/storage-blob");
  const seen = { sent: 0 };
  const listBlobsFlat = ({ startFrom = "" }): object => ({
    *byPage() {
      const from = { obeys: startFrom, ignores: "", misreads: startFrom && "z" }[manner]!;
      const listed = ["p/a", "p/b", "p/c"].filter((name) => name >= from);
      seen.sent += listed.length;
      yield {
        containerName: "shop",
        segment: { blobItems: listed.map((name) => ({ name, properties: {} })) },
      };
    },
  });
  sdk.BlobServiceClient.fromConnectionString = () => ({
    url: "",
    getContainerClient: () => ({ listBlobsFlat }),
  });
  vi.stubEnv("AZURE_STORAGE_CONNECTION_STRING", "one");

  const found: string[] = [];
  for await (const { name } of openTarget(`azblob://shop/p?sdk_dir=${folder}`).list("", {
    after: "b",
  }))
    found.push(name);

  expect([found, seen.sent]).toEqual([["c"], sent]);
});
