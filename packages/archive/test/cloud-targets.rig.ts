/** The makers' SDKs against MinIO, SeaweedFS and Azurite, and against servers of the test that misbehave. */
import { once } from "node:events";
import { type RequestListener, createServer } from "node:http";
import { type AddressInfo } from "node:net";
import { inspect } from "node:util";
import { type KvsError } from "@kvs/env";
import {
  afterAll,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { type ObjectStore, openTarget } from "../wiring/index.ts";
import {
  CREDENTIALS,
  type CloudService,
  SERVICES,
  azureUrl,
  freePorts,
  requireSdk,
  s3Url,
  startService,
  useTestCredentials,
} from "../../../tools/toolchain/rigs.services.ts";
import { namesIn, objectStoreCases } from "./object-store-cases.ts";
import { readObject } from "./read-object.ts";

const BYTES = Uint8Array.of(1, 2, 3);

beforeEach(useTestCredentials);

function open(url: string): ObjectStore {
  const store = openTarget(url);
  onTestFinished(() => store.close());
  return store;
}

/** The errors of a create, a read, a listing and a delete. None may show a secret. */
async function failuresOf(store: ObjectStore): Promise<KvsError[]> {
  const calls = [
    store.create("a", BYTES),
    readObject(store, "a"),
    namesIn(store, ""),
    store.delete("a"),
  ];
  const errors = await Promise.all(
    calls.map((call) =>
      call.then(
        () => undefined,
        (error: unknown) => error,
      ),
    ),
  );
  expect(inspect(errors, { depth: 9 })).not.toMatch(/hidden/);
  return errors as KvsError[];
}

function fourTimes(error: object): object[] {
  return [error, error, error, error];
}

describe.each(SERVICES)("%s", (name) => {
  let service: CloudService;
  let targets = 0;
  const newUrl = (): string => service.urlOf(`backups/Shop +ü/${++targets}`);
  beforeAll(async () => {
    useTestCredentials();
    service = await startService(name);
  }, 1_200_000);
  afterAll(() => service.stop());

  objectStoreCases(() => open(newUrl()));

  test("a listing has more than one page of the service, and nothing of a neighbouring prefix", async () => {
    const store = open(service.urlOf("backups/many"));
    await open(service.urlOf("backups/many-more")).create("0", BYTES);
    const count = 1010;
    const names = Array.from(
      { length: count },
      (_, at) => `log/${10 + Math.floor(at / 300)}/${10_000 + at}`,
    );
    for (let at = 0; at < count; at += 10) {
      await Promise.all(names.slice(at, at + 10).map((each) => store.create(each, BYTES)));
    }

    expect(await namesIn(store, "")).toEqual(names);
    expect(await namesIn(store, "", { after: names[2] })).toEqual(names.slice(3));
  });

  test("wrong credentials are named as the cause", async () => {
    vi.stubEnv("AWS_SECRET_ACCESS_KEY", "hidden-and-wrong");
    vi.stubEnv("AZURE_STORAGE_KEY", "hiddenBB");

    expect(await failuresOf(open(newUrl()))).toMatchObject(
      fourTimes({ code: "TARGET_DENIED", outcome: "none" }),
    );
  });

  test("a missing bucket is not taken for a missing object or an empty target", async () => {
    const store = open(service.urlOf("absent/shop"));

    await expect(readObject(store, "a")).rejects.toMatchObject({ code: "TARGET_NOT_FOUND" });
    await expect(namesIn(store, "")).rejects.toMatchObject({ code: "TARGET_NOT_FOUND" });
  });

  test("the maker's variables can name the endpoint", async () => {
    const url = newUrl();
    await open(url).create("a", BYTES);
    vi.stubEnv("AWS_ENDPOINT_URL", service.endpoint);
    const account = `AccountName=test;AccountKey=${CREDENTIALS.AZURE_STORAGE_KEY}`;
    vi.stubEnv(
      "AZURE_STORAGE_CONNECTION_STRING",
      `DefaultEndpointsProtocol=http;${account};BlobEndpoint=${service.endpoint}/test`,
    );

    expect(await namesIn(open(url.replace(/endpoint=[^&]+&/, "")), "")).toEqual(["a"]);
  });
});

test("Azurite accepts a SAS token", async () => {
  const service = await startService("Azurite");
  onTestFinished(() => service.stop());
  const sdk = requireSdk("@azure/storage-blob");
  const rights = {
    containerName: "backups",
    permissions: "rwdl",
    expiresOn: new Date(Date.now() + 3_600_000),
  };
  const key = new sdk.StorageSharedKeyCredential("test", CREDENTIALS.AZURE_STORAGE_KEY);
  vi.stubEnv("AZURE_STORAGE_SAS_TOKEN", sdk.generateBlobSASQueryParameters(rights, key).toString());
  vi.stubEnv("AZURE_STORAGE_KEY", undefined);
  const store = open(service.urlOf("backups"));

  await store.create("a/b", BYTES);

  expect(await namesIn(store, "")).toEqual(["a/b"]);
});

test("Azurite's listing marks a blob that was moved to the archive tier", async () => {
  const service = await startService("Azurite");
  onTestFinished(() => service.stop());
  const store = open(service.urlOf("backups"));
  for (const name of ["archived", "hot"]) await store.create(name, BYTES);
  const { BlobClient, StorageSharedKeyCredential } = requireSdk("@azure/storage-blob");
  const key = new StorageSharedKeyCredential("test", CREDENTIALS.AZURE_STORAGE_KEY);

  await new BlobClient(`${service.endpoint}/test/backups/archived`, key).setAccessTier("Archive");

  const marks: unknown[] = [];
  for await (const { isArchived } of store.list("")) marks.push(isArchived);
  expect(marks).toEqual([true, undefined]);
});

describe.each([
  ["S3", s3Url],
  ["Azure", azureUrl],
] as const)("the SDK of %s", (_maker, urlOf) => {
  async function storeAt(listener: RequestListener, query = ""): Promise<ObjectStore> {
    const server = createServer(listener).listen(0, "127.0.0.1");
    await once(server, "listening");
    onTestFinished(() => server.close().closeAllConnections());
    return open(
      urlOf("backups", `http://127.0.0.1:${(server.address() as AddressInfo).port}`) + query,
    );
  }

  test("a stopped service is unreachable, and has changed nothing", async () => {
    const store = open(urlOf("backups", `http://127.0.0.1:${(await freePorts(1))[0]}`));

    const message = expect.stringContaining("ECONNREFUSED");
    expect(await failuresOf(store)).toMatchObject(
      fourTimes({ code: "TARGET_UNREACHABLE", outcome: "none", message }),
    );
  });

  test("a silent service meets the time limit, and its connections are closed", async () => {
    let connections = 0;
    const store = await storeAt(({ socket }) => {
      connections++;
      socket.on("close", () => connections--);
    }, "&timeout_ms=500");

    const message = expect.stringContaining("did not respond within 500 ms");
    expect(await failuresOf(store)).toMatchObject(
      fourTimes({ code: "TARGET_UNREACHABLE", message }),
    );
    await expect.poll(() => connections).toBe(0);
  });

  test.each(["stalls", "breaks off"])(
    "a body that %s is an error, not a short object",
    async (how) => {
      const store = await storeAt((_request, response) => {
        response.writeHead(200, { "content-length": 100, etag: '"1"' });
        response.write("half", () => how === "breaks off" && response.destroy());
      }, "&timeout_ms=1000");

      await expect(readObject(store, "a")).rejects.toMatchObject({ code: "TARGET_UNREACHABLE" });
    },
  );

  test("a service that ignores the condition is refused before it gets an object", async () => {
    const paths: string[] = [];
    const store = await storeAt((request, response) => {
      paths.push(/[^/]*$/.exec(request.url!.split("?")[0]!)![0]);
      request.resume().on("end", () => response.writeHead(urlOf === s3Url ? 200 : 201).end());
    });

    await expect(store.create("a", BYTES)).rejects.toMatchObject({ code: "TARGET_UNSUPPORTED" });
    expect(paths).toEqual([".create-only", ".create-only"]);
  });

  test("an upload whose answer is lost is sent once, and has an unknown outcome", async () => {
    let uploads = 0;
    const store = await storeAt((request, response) => {
      if (request.url!.includes(".create-only")) {
        response.writeHead(412, { "x-ms-error-code": "ConditionNotMet" }).end();
      } else {
        uploads++;
        response.destroy();
      }
    });

    await expect(store.create("a", BYTES)).rejects.toMatchObject({
      code: "TARGET_UNREACHABLE",
      outcome: "unknown",
    });
    expect(uploads).toBe(1);
  });

  test.each([
    [403, "TARGET_DENIED"],
    [404, "TARGET_UNREACHABLE"],
    [503, "TARGET_UNREACHABLE"],
    [507, "TARGET_FULL"],
  ])("HTTP %i with a page that repeats the request becomes %s", async (status, code) => {
    vi.stubEnv("AWS_SESSION_TOKEN", "hidden-token");
    const store = await storeAt((request, response) => {
      const headers = JSON.stringify(request.headers).replaceAll("&", " ");
      response.writeHead(status, { "content-type": "application/xml" });
      response.end(
        `<Error><Code>a hidden ${headers}</Code><Message>hidden ${headers}</Message></Error>`,
      );
    });

    expect(await failuresOf(store)).toMatchObject(fourTimes({ code }));
  });

  test("the page of a web server is not taken for an empty target", async () => {
    const store = await storeAt((_request, response) =>
      response.end("<html><body>Welcome</body></html>"),
    );

    await expect(namesIn(store, "")).rejects.toThrow(/check the endpoint/);
  });
});
