import { type KeyProvider, KvsError } from "@kvs/env";

/** A provider whose master keys are numbers. The last one is the newest. */
export function testProvider(
  secrets: Readonly<Record<string, number>> = { first: 1 },
): KeyProvider {
  const [masterKeyName, newest] = Object.entries(secrets).at(-1)!;
  return {
    name: "the test's keys",
    wrap: (key) =>
      Promise.resolve({
        masterKeyName,
        bytes: Uint8Array.of(newest, ...key.map((byte) => byte ^ newest)),
      }),
    unwrap({ masterKeyName: name, bytes }) {
      const secret = secrets[name];
      if (secret === bytes[0]) return Promise.resolve(bytes.slice(1).map((byte) => byte ^ secret!));
      const code = secret === undefined ? "KEY_UNKNOWN_MASTER" : "KEY_REFUSED";
      return Promise.reject(new KvsError(code, "the test's keys do not fit", { outcome: "none" }));
    },
  };
}
