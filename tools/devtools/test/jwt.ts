import { createHmac } from "node:crypto";

const SECRET = Buffer.alloc(32, 7);

/** The content of the file for `--jwt-keys-file`. */
export const JWK: string = JSON.stringify({ kty: "oct", k: SECRET.toString("base64url") });
export const JWT_FLAGS: string[] = [
  "--jwt-issuer",
  "test",
  "--jwt-audience",
  "kvs",
  "--jwt-algorithms",
  "HS256",
];

export function makeJwt(sub: string, role: string): string {
  const claims = {
    iss: "test",
    aud: "kvs",
    sub,
    roles: [role],
    exp: Math.floor(Date.now() / 1000) + 3600,
  };
  const signed = [{ alg: "HS256" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${signed}.${createHmac("sha256", SECRET).update(signed).digest("base64url")}`;
}
