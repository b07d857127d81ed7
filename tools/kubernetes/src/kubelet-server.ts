import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { join } from "node:path";
import { type WebSocket, WebSocketServer } from "ws";
import { type Container, KILLED } from "./container.ts";
import { CERTIFICATE_FILE, KEY_FILE } from "./control-plane.ts";
import { type Metrics } from "./metrics.ts";
import { GATEWAY, KUBELET_PORT } from "./network.ts";
import { type FindPod } from "./pod-worker.ts";

/** The first byte of a message of `v5.channel.k8s.io`. */
const CHANNELS = { input: 0, output: 1, error: 2, status: 3, close: 255 };

/** Serves what the API server asks of nodes: `kubectl logs`, `kubectl exec` without a terminal, and metrics. */
export function serveKubelet(folder: string, find: FindPod, metrics: Metrics): void {
  /** Of a path `/VERB/NAMESPACE/POD/CONTAINER`. */
  function containerOf({ pathname }: URL, verb: string): Container | undefined {
    const [, asked, namespace = "", pod = "", name = ""] = pathname.split("/");
    return asked === verb ? find(namespace, pod)?.containers.get(name) : undefined;
  }
  async function answerTo(url: URL): Promise<string | undefined> {
    const container = containerOf(url, "containerLogs");
    if (container !== undefined) return readFileSync(container.options.logFile, "utf8");
    return JSON.stringify(await metrics.answerTo(url));
  }

  const [cert, key] = [CERTIFICATE_FILE, KEY_FILE].map((file) => readFileSync(join(folder, file)));
  const server = createServer({ cert, key }, (request, response) => {
    response.setHeader("content-type", "application/json");
    answerTo(new URL(request.url!, "https://node")).then(
      (body) => response.writeHead(body === undefined ? 404 : 200).end(body),
      (failure: unknown) => response.writeHead(500).end(String(failure)),
    );
  });
  new WebSocketServer({ server }).on("connection", (socket, request) => {
    const url = new URL(request.url!, "https://node");
    const container = containerOf(url, "exec");
    socket.on("error", () => socket.terminate());
    if (container === undefined) socket.close();
    else execute(socket, container, url.searchParams);
  });
  server.listen(KUBELET_PORT, GATEWAY);
}

function execute(socket: WebSocket, container: Container, query: URLSearchParams): void {
  const child = container.execute(query.getAll("command"));
  const send = (channel: number, bytes: Buffer): void =>
    socket.send(Buffer.concat([Buffer.of(channel), bytes]));
  child.stdin.on("error", () => {}); // The program need not read its input.
  if (!query.has("input")) child.stdin.end();
  socket.on("message", (message: Buffer) => {
    if (message[0] === CHANNELS.input) child.stdin.write(message.subarray(1));
    if (message[0] === CHANNELS.close) child.stdin.end();
  });
  child.stdout.on("data", (bytes: Buffer) => send(CHANNELS.output, bytes));
  child.stderr.on("data", (bytes: Buffer) => send(CHANNELS.error, bytes));
  child.on("close", (code) => {
    const details = { causes: [{ reason: "ExitCode", message: String(code ?? KILLED) }] };
    const status =
      code === 0
        ? { status: "Success" }
        : { status: "Failure", reason: "NonZeroExitCode", details };
    send(CHANNELS.status, Buffer.from(JSON.stringify(status)));
    socket.close(1000);
  });
}
