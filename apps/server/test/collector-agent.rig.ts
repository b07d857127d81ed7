import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { type IncomingMessage } from "node:http";
import { createServer, get } from "node:https";
import { type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TLSSocket } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { findProgram } from "../../../tools/toolchain/rigs.config.ts";
import { CollectorAgent } from "../src/telemetry/collector-agent.ts";

const OPENSSL = findProgram("openssl");

test("a collector sees the certificate that is in the file now", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-collector-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const issue = (file: string, name: string) => {
    const [certificate, key] = [join(folder, `${file}.pem`), join(folder, `${file}.key`)];
    const command = `req -x509 -newkey rsa:2048 -nodes -subj /CN=${name} -addext subjectAltName=IP:127.0.0.1`;
    spawnSync(OPENSSL, [...command.split(" "), "-out", certificate, "-keyout", key]);
    return { certificate, key };
  };
  const own = issue("collector", "collector");
  const tls = { cert: readFileSync(own.certificate), key: readFileSync(own.key) };
  const collector = createServer(
    { ...tls, requestCert: true, rejectUnauthorized: false },
    ({ socket }, response) => response.end((socket as TLSSocket).getPeerCertificate().subject.CN),
  );
  await once(collector.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void collector.close());
  const exporter = new CollectorAgent(
    { authority: own.certificate, ...issue("client", "before") },
    () => undefined,
  );
  onTestFinished(() => exporter.close());
  const shownName = async (): Promise<string> => {
    const { port } = collector.address() as AddressInfo;
    const [response] = await once(
      get({ host: "127.0.0.1", port, agent: exporter.agent }),
      "response",
    );
    return text(response as IncomingMessage);
  };
  expect(await shownName()).toBe("before");

  issue("client", "after");

  await expect.poll(shownName).toBe("after");
});
