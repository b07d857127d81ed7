/** The proof `signature`: a body begins with the HMAC-SHA-256 of the call's label and of the rest of the body. */
import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, hashesOf } from "@kvs/env/internal";

const SIGNATURE_BYTES = 32;

/** What signs the calls at one path. */
interface Signer {
  readonly environment: Environment;
  readonly key: Uint8Array;
  readonly path: string;
}

/** The body that carries `message` with its signature. */
export function signed(signer: Signer, message: Uint8Array): Uint8Array {
  const body = new Uint8Array(SIGNATURE_BYTES + message.length);
  body.set(signatureOf(signer, message));
  body.set(message, SIGNATURE_BYTES);
  return body;
}

/** The message of a body; `undefined` if the body has none, or its signature is wrong. */
export function verified(signer: Signer, body: Uint8Array): Uint8Array | undefined {
  const [signature, message] = [body.subarray(0, SIGNATURE_BYTES), body.subarray(SIGNATURE_BYTES)];
  if (message.length === 0) return undefined;
  const isRight = hashesOf(signer.environment).areEqual(signature, signatureOf(signer, message));
  return isRight ? message : undefined;
}

/** The label is the last segment of the path and a space, so a message that was signed for one call is void for another. */
function signatureOf({ environment, key, path }: Signer, message: Uint8Array): Uint8Array {
  const label = `${path.slice(path.lastIndexOf("/") + 1)} `;
  return hashesOf(environment).hmacSha256(key, encodeUtf8(label), message);
}
