/** A target in Azure Blob Storage, through the official SDK. */
import { type Readable } from "node:stream";
import { type ListedObject, targetError } from "../src/object-store.ts";
import {
  type Failure,
  type ObjectFailure,
  type Service,
  chunksOf,
  digestOf,
  loadSdk,
  networkFailure,
  refusal,
  statusFailure,
  variable,
  wordOf,
} from "./service.ts";
import { type CloudTarget } from "./target-url.ts";

/** What is used of the SDK. */
interface Sdk {
  readonly BlobServiceClient: {
    new (url: string, credential: object | undefined, options: object): Account;
    fromConnectionString(text: string, options: object): Account;
  };
  readonly StorageSharedKeyCredential: new (account: string, key: string) => object;
}

interface Account {
  readonly accountName: string;
  readonly url: string;
  getContainerClient(name: string): Container;
}

interface Container {
  getBlockBlobClient(name: string): {
    upload(body: Uint8Array, length: number, options: object): Promise<unknown>;
    download(
      offset: number,
      count: undefined,
      options: object,
    ): Promise<{ readableStreamBody: Readable }>;
    delete(options: object): Promise<unknown>;
  };
  listBlobsFlat(options: object): {
    byPage(
      settings: object,
    ): AsyncIterable<{ containerName?: string; segment: { blobItems: BlobItem[] } }>;
  };
}

interface BlobItem {
  readonly name: string;
  readonly properties: {
    readonly contentLength: number;
    readonly accessTier?: string;
    /** Accounts with a hierarchical namespace list their directories too. */
    readonly ResourceType?: string;
  };
}

/** A repeated upload would hide that the first attempt may have succeeded. */
const CLIENT_OPTIONS = { retryOptions: { maxTries: 1 } };

/** The SDK parses a page in one turn of the event loop, so this is a fifth of its default. */
const PAGE_NAMES = 1000;

export class AzureService implements Service {
  readonly mayOverwrite: boolean = true;
  readonly #prefix: string;
  readonly #container: Container;

  constructor(target: CloudTarget) {
    this.#prefix = target.prefix;
    this.#container = accountOf(target).getContainerClient(target.bucket);
  }

  async put(name: string, bytes: Uint8Array, abortSignal: AbortSignal): Promise<void> {
    const blobHTTPHeaders = { blobContentMD5: await digestOf("md5", bytes) };
    const options = { abortSignal, blobHTTPHeaders, conditions: { ifNoneMatch: "*" } };
    const body = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    await this.#container
      .getBlockBlobClient(this.#prefix + name)
      .upload(body, body.length, options);
  }

  async *get(name: string, abortSignal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
    const blob = this.#container.getBlockBlobClient(this.#prefix + name);
    const { readableStreamBody } = await blob.download(0, undefined, {
      abortSignal,
      maxRetryRequests: 0,
    });
    yield* chunksOf(readableStreamBody, abortSignal);
  }

  /**
   * Azure begins at `startFrom`. Older SDKs and Azurite ignore it, and OneLake then lists nothing. So the listing counts only if
   * it shows a name up to `after`, and is otherwise repeated from the beginning.
   */
  async *pages(
    prefix: string,
    after: string,
    abortSignal: AbortSignal,
  ): AsyncGenerator<ListedObject[], void, undefined> {
    const options = { prefix: this.#prefix + prefix, abortSignal };
    let isComplete = false;
    if (after !== "") {
      for await (const page of this.#list({ ...options, startFrom: this.#prefix + after })) {
        isComplete ||= page.length > 0 && page[0]!.name <= after;
        if (!isComplete) break;
        yield page;
      }
    }
    if (!isComplete) yield* this.#list(options);
  }

  async *#list(options: object): AsyncGenerator<ListedObject[], void, undefined> {
    for await (const { containerName, segment } of this.#container
      .listBlobsFlat(options)
      .byPage({ maxPageSize: PAGE_NAMES })) {
      // The SDK reads the page of any web server as an empty listing.
      if (segment.blobItems.length === 0 && containerName === undefined)
        throw Object.assign(new Error("no listing"), { name: "NotAListing", statusCode: 200 });
      yield segment.blobItems
        .filter(({ properties }) => properties.ResourceType !== "directory")
        .map(({ name, properties }) => ({
          name: name.slice(this.#prefix.length),
          bytes: properties.contentLength,
          ...(properties.accessTier === "Archive" && { isArchived: true }),
        }));
    }
  }

  async remove(name: string, abortSignal: AbortSignal): Promise<void> {
    await this.#container.getBlockBlobClient(this.#prefix + name).delete({ abortSignal });
  }

  explain(
    error: Error & { statusCode?: number; code?: string; details?: { errorCode?: string } },
  ): Failure | ObjectFailure {
    const reason = wordOf(error.details?.errorCode ?? error.code ?? error.name);
    const status = error.statusCode;
    const ofBlob = blobFailure(reason);
    if (ofBlob !== undefined) return ofBlob;
    if (reason === "ContainerNotFound") {
      return refusal(
        "TARGET_NOT_FOUND",
        `refers to a container that does not exist (${reason}); create the container, or correct the URL`,
      );
    }
    if (/Authentication\w*Error$|^CredentialUnavailableError$/.test(error.name)) {
      const advice =
        "give the process an Azure identity, or set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN";
      return refusal(
        "TARGET_DENIED",
        `requires credentials, but the SDK found none (${wordOf(error.name)}); ${advice}`,
      );
    }
    if (status === 401 || status === 403) {
      const advice =
        "check the credentials and this machine's clock (a changed environment variable requires a restart); " +
        "an identity needs the role Storage Blob Data Contributor";
      return refusal("TARGET_DENIED", `rejected the credentials (${reason}); ${advice}`);
    }
    return status === undefined ? networkFailure(error) : statusFailure(status, reason);
  }

  /** The SDK has nothing to close, and its idle connections do not keep a process alive. */
  close(): void {}
}

/** What a code says about one blob, if it is about one. */
function blobFailure(reason: string): Failure | ObjectFailure | undefined {
  if (reason === "BlobNotFound") return refusal("TARGET_OBJECT_MISSING");
  if (reason === "BlobAlreadyExists" || reason === "ConditionNotMet")
    return refusal("TARGET_OBJECT_EXISTS");
  if (reason === "BlobArchived" || reason === "BlobBeingRehydrated")
    return { state: "archived", reason };
  return reason.startsWith("BlobImmutableDueTo") ? { state: "locked", reason } : undefined;
}

/** Looks for credentials in the order of Azure's command line: connection string, key, SAS token, and then an identity. */
function accountOf(target: CloudTarget): Account {
  const sdk = loadSdk("@azure/storage-blob", target) as Sdk;
  const { BlobServiceClient, StorageSharedKeyCredential } = sdk;
  const endpoint = target.parameters.get("endpoint")?.replace(/\/+$/, "");
  const account = accountOfConnectionString(sdk, target, endpoint);
  if (account !== undefined) return account;

  const name = target.parameters.get("account") ?? variable("AZURE_STORAGE_ACCOUNT");
  if (name === undefined || !/^[a-z\d]{3,24}$/.test(name)) {
    throw invalid(
      target,
      "needs the name of a storage account; add ?account=NAME, or set AZURE_STORAGE_ACCOUNT",
    );
  }
  const url = endpoint ?? `https://${name}.blob.core.windows.net`;
  const key = variable("AZURE_STORAGE_KEY");
  if (key !== undefined)
    return new BlobServiceClient(url, new StorageSharedKeyCredential(name, key), CLIENT_OPTIONS);
  const token = variable("AZURE_STORAGE_SAS_TOKEN")?.replace(/^\?/, "");
  if (token !== undefined)
    return new BlobServiceClient(`${url}?${token}`, undefined, CLIENT_OPTIONS);
  if (!/^https:/i.test(url)) {
    throw invalid(
      target,
      "cannot use an identity without https; set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN",
    );
  }
  const identity = loadSdk("@azure/identity", target) as {
    DefaultAzureCredential: new () => object;
  };
  return new BlobServiceClient(url, new identity.DefaultAzureCredential(), CLIENT_OPTIONS);
}

/** The variable may be meant for another account that the program uses, so it counts only if the URL does not contradict it. */
function accountOfConnectionString(
  sdk: Sdk,
  target: CloudTarget,
  endpoint: string | undefined,
): Account | undefined {
  const text = variable("AZURE_STORAGE_CONNECTION_STRING");
  if (text === undefined) return undefined;
  let account: Account;
  try {
    account = sdk.BlobServiceClient.fromConnectionString(text, CLIENT_OPTIONS);
  } catch {
    throw invalid(
      target,
      "cannot use AZURE_STORAGE_CONNECTION_STRING, which is malformed; check its value",
    );
  }
  const name = target.parameters.get("account") ?? account.accountName;
  const address = account.url.replace(/\/*(?:\?.*)?$/, "");
  return name === account.accountName && (endpoint ?? address) === address ? account : undefined;
}

function invalid({ url }: CloudTarget, what: string): Error {
  return targetError("TARGET_INVALID", url, what, "none");
}
