import { KnownOptions, badArgument, checkDatabaseName, checkInteger } from "@kvs/protocol/internal";

/** When clients must prove who they are, and what the server accepts beside the accounts of its cluster. */
export interface LoginOptions {
  /**
   * - `auto`: once the cluster has an account, `jwt`, `visitorDatabase` or `firstAdministrator` is set, or the server listens beyond
   *   loopback without `insecure`.
   * - `required`: always.
   * - `optional`: a client without credentials may do everything. Beyond loopback it needs `insecure`.
   *
   * Default: `auto`.
   */
  readonly mode?: LoginMode | undefined;
  /** Created by the leader while the cluster has no account. Default: the leader logs a one-time code. */
  readonly firstAdministrator?: { readonly name: string; readonly password: string } | undefined;
  /** A client certificate with this common name logs in with the role `admin`, and needs no account. Default: none. */
  readonly adminCertificate?: string | undefined;
  /** Default: no JWT is accepted. */
  readonly jwt?: JwtOptions | undefined;
  /** Clients without credentials may read what the rules of this database allow for empty claims. Default: none. */
  readonly visitorDatabase?: string | undefined;
}

export type LoginMode = "auto" | "required" | "optional";

/** Whose JWTs are believed. Nothing in a JWT can widen that. */
export interface JwtOptions {
  /** The claim `iss`. */
  readonly issuer: string;
  /** Must be among those of the claim `aud`. With `ruledDatabase` it may be absent or empty, and a JWT must then have no `aud`. */
  readonly audience?: string | undefined;
  /** Some of `JWT_ALGORITHMS`. Default: RS256, ES256 and EdDSA. */
  readonly algorithms?: readonly string[] | undefined;
  /**
   * The URL of a JWK Set: `https`, or `http` on loopback. Or a function that reads a JWK Set, a JWK or a public key in
   * PEM. Both are asked again now and then.
   */
  readonly keys: string | (() => Promise<string>);
  /** Gives another value whenever `keys` would give other keys. They are then read within a second. Default: none. */
  readonly keysVersion?: (() => unknown) | undefined;
  /** By how much the issuer's clock may differ. Default: 30,000. */
  readonly clockToleranceMs?: number | undefined;
  /** The claim with the names of roles; dots lead into objects. Default: `roles`. */
  readonly rolesClaim?: string | undefined;
  /** Gives every valid JWT the access `ruled` in this database, and no other right, whatever roles it claims. Default: none. */
  readonly ruledDatabase?: string | undefined;
  /**
   * A JWT must have each of these claims, with one of its values. Dots in a name lead into objects. Numbers and booleans
   * are compared as strings, and an array matches if one of its elements does. Default: none.
   */
  readonly requiredClaims?: ClaimValues | undefined;
  /** A JWT that has one of these claims with one of its values is refused. Default: none. */
  readonly refusedClaims?: ClaimValues | undefined;
}

type ClaimValues = Readonly<Record<string, readonly string[]>>;

/** The algorithms that a server can be told to accept. */
export const JWT_ALGORITHMS: readonly string[] = [
  ...["RS", "PS", "ES", "HS"].flatMap((family) => [256, 384, 512].map((bits) => family + bits)),
  "EdDSA",
  "Ed25519",
];

const MODES: readonly string[] = ["auto", "required", "optional"];
/** Whoever could change the keys on their way could be anybody. */
const KEYS_URL =
  /^(?:https:\/\/[^/@\s]+|http:\/\/(?:localhost|127(?:\.\d{1,3}){3}|\[::1\])(?::\d+)?)(?:\/\S*)?$/;

const LOGIN_OPTIONS: KnownOptions<LoginOptions> = new KnownOptions("login", {
  mode: true,
  firstAdministrator: true,
  adminCertificate: true,
  jwt: true,
  visitorDatabase: true,
});
const JWT_OPTIONS: KnownOptions<JwtOptions> = new KnownOptions("jwt", {
  issuer: true,
  audience: true,
  algorithms: true,
  keys: true,
  keysVersion: true,
  clockToleranceMs: true,
  rolesClaim: true,
  ruledDatabase: true,
  requiredClaims: true,
  refusedClaims: true,
});

/** @throws {KvsError} `BAD_OPTION`. */
export function checkLoginOptions(given: LoginOptions | undefined): LoginOptions {
  const options = LOGIN_OPTIONS.read(given);
  if (!MODES.includes(options.mode ?? "auto")) {
    throw badArgument("mode", `the login option "mode" must be one of ${MODES.join(", ")}`);
  }
  const { firstAdministrator: first } = options;
  if (first !== undefined && !(isText(first.name) && isText(first.password))) {
    throw badArgument("firstAdministrator", '"firstAdministrator" must have a name and a password');
  }
  if (options.adminCertificate !== undefined && !isText(options.adminCertificate)) {
    throw badArgument(
      "adminCertificate",
      '"adminCertificate" must be a non-empty string, the common name of a certificate',
    );
  }
  if (options.jwt !== undefined) checkJwtOptions(options.jwt);
  if (options.visitorDatabase !== undefined) checkDatabaseName(options.visitorDatabase);
  if (options.visitorDatabase !== undefined && options.mode === "optional") {
    const message =
      '`visitorDatabase` must not be set with the mode "optional", which gives clients without credentials full access';
    throw badArgument("visitorDatabase", message);
  }
  return options;
}

function checkJwtOptions(given: JwtOptions): void {
  const { issuer, audience, algorithms, keys, clockToleranceMs, ruledDatabase } =
    JWT_OPTIONS.read(given);
  if (ruledDatabase !== undefined) checkDatabaseName(ruledDatabase);
  if (!isText(issuer) || ![audience, ruledDatabase].some(isText)) {
    throw badArgument(
      "jwt",
      '"jwt" must have an issuer and an audience; otherwise a JWT issued for any other service would be accepted',
    );
  }
  if (algorithms?.length === 0 || algorithms?.some((name) => !JWT_ALGORITHMS.includes(name))) {
    throw badArgument(
      "algorithms",
      `the JWT option "algorithms" must list one or more of ${JWT_ALGORITHMS.join(", ")}`,
    );
  }
  if (typeof keys !== "function" && !KEYS_URL.test(keys ?? "")) {
    const message =
      "the JWT keys must come from a file, or from an https:// URL without a password";
    throw badArgument("keys", message);
  }
  checkInteger("clockToleranceMs", clockToleranceMs, 0);
  checkClaimValues("requiredClaims", given.requiredClaims);
  checkClaimValues("refusedClaims", given.refusedClaims);
}

function checkClaimValues(option: string, claims: unknown): void {
  if (claims === undefined) return;

  // A Map has no members, so it would check nothing.
  const isPlain = Object.prototype.toString.call(claims) === "[object Object]";
  if (isPlain && Object.values(claims as object).every(isTextList)) return;
  const message = `\`${option}\` must give each claim an array of strings, as in { azp: ["https://app.example.com"] }`;
  throw badArgument(option, message);
}

function isTextList(values: unknown): boolean {
  return Array.isArray(values) && values.length > 0 && values.every(isText);
}

function isText(value: unknown): boolean {
  return typeof value === "string" && value !== "";
}
