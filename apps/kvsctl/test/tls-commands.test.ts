import { expect, test } from "vitest";
import { tlsOf } from "../src/tls-commands.ts";
import { parseOnly } from "./parse-only.ts";

test.each(["authority", "certificate", "key", "revoked"])(
  "--tls-%s-file names the file, before and after the command",
  async (name) => {
    const flag = `--tls-${name}-file`;
    for (const line of [`${flag} absent.pem stats`, `stats ${flag} absent.pem`]) {
      const tls = tlsOf(parseOnly(line).command!);

      await expect(tls("kvss://localhost")).rejects.toThrow("absent.pem");
      await expect(tls("kvs://localhost")).rejects.toThrow(`${flag} needs a URL`);
    }
  },
);
