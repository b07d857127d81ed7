/** A target in S3 or a service that imitates it, through the official SDK, which also finds the credentials. */
import { type ClientRequest } from "node:http";
import { type Readable } from "node:stream";
import { type ListedObject } from "../src/object-store.ts";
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

type CommandName =
  | "PutObjectCommand"
  | "GetObjectCommand"
  | "ListObjectsV2Command"
  | "DeleteObjectCommand";

/** What is used of the SDK. */
type Sdk = Readonly<Record<CommandName, new (input: object) => Command>> & {
  readonly S3Client: new (config: object) => Client;
};

interface Client {
  readonly config: { region(): Promise<string>; readonly requestHandler: unknown };
  send(command: Command, options: { abortSignal: AbortSignal }): Promise<Answer>;
  destroy(): void;
}

/** A step on a request's way through the SDK. */
type Handler = (call: { request: { headers: Record<string, string> } }) => Promise<{
  response: { statusCode: number; body: { req: ClientRequest } };
}>;

interface Command {
  readonly middlewareStack: { add(middleware: (next: Handler) => Handler, options: object): void };
}

interface Answer {
  readonly Body: Readable;
  readonly Contents?: readonly {
    readonly Key: string;
    readonly Size: number;
    readonly StorageClass?: string;
  }[];
  readonly IsTruncated?: boolean;
  readonly NextContinuationToken?: string;
}

/** After a refusal, the credentials are looked for again at most this often, since that may run a program or ask a service. */
const RENEW_MS = 2000;
/** Objects of these storage classes have to be restored before a read. Those of `GLACIER_IR` can be read at once. */
const ARCHIVE_CLASSES: ReadonlySet<string | undefined> = new Set(["GLACIER", "DEEP_ARCHIVE"]);

export class S3Service implements Service {
  readonly mayOverwrite: boolean = true;
  readonly #target: CloudTarget;
  readonly #sdk: Sdk;
  #client: Client;
  /** When the client's successor may be made. */
  #renewableAtMs = 0;

  constructor(target: CloudTarget) {
    this.#target = target;
    this.#sdk = loadSdk("@aws-sdk/client-s3", target) as Sdk;
    this.#client = new this.#sdk.S3Client(configOf(this.#sdk, target));
  }

  async put(name: string, bytes: Uint8Array, abortSignal: AbortSignal): Promise<void> {
    // Buckets with Object Lock demand the MD5, and SeaweedFS checks no other hash.
    const ContentMD5 = (await digestOf("md5", bytes)).toString("base64");
    const sha256 = (await digestOf("sha256", bytes)).toString("hex");
    const input = { ...this.#placeOf(name), Body: bytes, ContentMD5, IfNoneMatch: "*" };
    const command = new this.#sdk.PutObjectCommand(input);
    command.middlewareStack.add(withPayloadHash(sha256), { step: "build" });
    command.middlewareStack.add(closingAfterRefusal, { step: "deserialize", priority: "low" });
    await this.#send(command, abortSignal);
  }

  async *get(name: string, abortSignal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
    const command = new this.#sdk.GetObjectCommand(this.#placeOf(name));
    const { Body } = await this.#send(command, abortSignal);
    yield* chunksOf(Body, abortSignal);
  }

  async *pages(
    prefix: string,
    after: string,
    abortSignal: AbortSignal,
  ): AsyncGenerator<ListedObject[], void, undefined> {
    const { bucket: Bucket, prefix: root } = this.#target;
    if (after > prefix && !after.startsWith(prefix)) return;
    // SeaweedFS leaves names out if a listing starts at a name and its prefix ends in the middle of a part.
    const folder = prefix.slice(0, prefix.lastIndexOf("/") + 1);
    let position: object = after > prefix ? { StartAfter: root + after } : {};
    for (;;) {
      const command = new this.#sdk.ListObjectsV2Command({
        Bucket,
        Prefix: root + folder,
        ...position,
      });
      const {
        Contents = [],
        IsTruncated,
        NextContinuationToken,
      } = await this.#send(command, abortSignal);
      // The SDK reads the page of any web server as an empty listing.
      if (IsTruncated === undefined || (IsTruncated && NextContinuationToken === undefined)) {
        throw Object.assign(new Error("no listing"), {
          name: "NotAListing",
          $metadata: { httpStatusCode: 200 },
        });
      }
      const listed = Contents.filter(({ Key }) => Key.startsWith(root + prefix));
      yield listed.map(({ Key, Size, StorageClass }) => ({
        name: Key.slice(root.length),
        bytes: Size,
        ...(ARCHIVE_CLASSES.has(StorageClass) && { isArchived: true }),
      }));
      if (!IsTruncated) return;
      position = { ContinuationToken: NextContinuationToken };
    }
  }

  async remove(name: string, abortSignal: AbortSignal): Promise<void> {
    await this.#send(new this.#sdk.DeleteObjectCommand(this.#placeOf(name)), abortSignal);
  }

  explain(error: Error & { $metadata?: { httpStatusCode?: number } }): Failure | ObjectFailure {
    const reason = wordOf(error.name);
    if (reason === "InvalidObjectState") return { state: "archived", reason };
    return this.#failureOf(error, reason, error.$metadata?.httpStatusCode);
  }

  close(): void {
    this.#client.destroy();
  }

  /**
   * Repeats a request that was denied, which had no effect, once with a new client: a client keeps the keys of a credentials
   * file for good. The new one takes over the connections, on which requests may be under way.
   */
  async #send(command: Command, abortSignal: AbortSignal): Promise<Answer> {
    const client = this.#client;
    try {
      return await client.send(command, { abortSignal });
    } catch (error) {
      const failure = this.explain(error as Error);
      if (!("code" in failure) || failure.code !== "TARGET_DENIED") throw error;
      if (client === this.#client) {
        if (performance.now() < this.#renewableAtMs) throw error;
        const { requestHandler } = client.config;
        const config = { ...configOf(this.#sdk, this.#target), requestHandler };
        this.#client = new this.#sdk.S3Client(config);
        this.#renewableAtMs = performance.now() + RENEW_MS;
      }
      return this.#client.send(command, { abortSignal });
    }
  }

  #failureOf(error: Error, reason: string, status: number | undefined): Failure {
    if (reason === "NoSuchKey") return refusal("TARGET_OBJECT_MISSING");
    if (status === 412) return refusal("TARGET_OBJECT_EXISTS");
    const known = REFUSALS.find(([pattern]) => pattern.test(reason));
    if (known !== undefined) return refusal(known[1], `${known[2]} (${reason}); ${known[3]}`);
    if (status === 401 || status === 403) {
      const advice = "allow s3:PutObject, s3:GetObject, s3:ListBucket and s3:DeleteObject";
      return refusal("TARGET_DENIED", `denied access (${reason}); ${advice}`);
    }
    return status === undefined ? networkFailure(error) : statusFailure(status, reason);
  }

  #placeOf(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#target.bucket, Key: this.#target.prefix + name };
  }
}

/** The signer takes this header in place of hashing the body itself. */
function withPayloadHash(sha256: string): (next: Handler) => Handler {
  return (next) => (call) => {
    call.request.headers["x-amz-content-sha256"] = sha256;
    return next(call);
  };
}

/** MinIO closes the connection after it has refused an upload, and does not say so. The next request on it would fail. */
function closingAfterRefusal(next: Handler): Handler {
  return async (call) => {
    const result = await next(call);
    if (result.response.statusCode >= 300) result.response.body.req.shouldKeepAlive = false;
    return result;
  };
}

const REFUSALS: readonly (readonly [
  reason: RegExp,
  code: Failure["code"],
  what: string,
  advice: string,
])[] = [
  [
    /^NoSuchBucket$/,
    "TARGET_NOT_FOUND",
    "refers to a bucket that does not exist",
    "create the bucket, or correct the URL",
  ],
  [/StorageFull|QuotaExceeded/, "TARGET_FULL", "is full", "free some space, or raise the quota"],
  [
    /^(?:Credentials|Token)ProviderError$/,
    "TARGET_DENIED",
    "requires credentials, but the SDK found none",
    "give the process an IAM role, or set AWS_PROFILE, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
  ],
  [
    /^(?:InvalidAccessKeyId|SignatureDoesNotMatch)$|^(?:Expired|Invalid\w*)Token/,
    "TARGET_DENIED",
    "rejected the credentials",
    "correct or renew them; a credentials file is reloaded automatically, " +
      "but a changed environment variable requires a restart",
  ],
  [
    /^RequestTimeTooSkewed$/,
    "TARGET_DENIED",
    "rejected the request's timestamp",
    "correct this machine's clock",
  ],
  [
    /^(?:AuthorizationHeaderMalformed|PermanentRedirect|InvalidRegion\w*)$/,
    "TARGET_DENIED",
    "is in another region",
    "add ?region=NAME to the URL",
  ],
];

function configOf(sdk: Sdk, { parameters }: CloudTarget): object {
  const endpoint = parameters.get("endpoint");
  const profile = parameters.get("profile");
  const ownEndpoint = endpoint ?? variable("AWS_ENDPOINT_URL_S3") ?? variable("AWS_ENDPOINT_URL");
  const pathStyle = parameters.get("path_style");
  const ofProfile = profile === undefined ? {} : { profile };
  let region: Promise<string> | undefined;
  // MinIO and R2 need no region, and AWS redirects to the right one.
  const findRegion = (): Promise<string> =>
    (region ??= new sdk.S3Client(ofProfile).config.region().catch(() => "us-east-1"));
  return {
    ...ofProfile,
    ...(endpoint !== undefined && { endpoint }),
    region:
      parameters.get("region") ??
      variable("AWS_REGION") ??
      variable("AWS_DEFAULT_REGION") ??
      findRegion,
    followRegionRedirects: true,
    // The SDK otherwise reads a credentials file once in the life of the process, for all its clients.
    ignoreCache: true,
    // Services outside AWS seldom have a host name for each bucket.
    forcePathStyle: pathStyle === undefined ? ownEndpoint !== undefined : pathStyle === "true",
    // A repeated upload would hide that the first attempt may have succeeded.
    maxAttempts: 1,
    // Many services refuse the SDK's newer checksums, and each object has its own.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
  };
}
