import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect, connectWith } from "@kvs/client";
import { type Environment, assert, hashesOf, isKvsError } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { runCallers, runCallersUntil } from "../load.ts";
import { type Sample } from "../sample.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Measure, type RunContext, type Suite } from "../suite.ts";

const ADMIN = { user: "admin", password: "bench" };
const LOGINS_PER_S = 100;
const WRONG_PER_S = 1000;

/** What logins by password cost a server, and its other callers. */
export const loginSuite: Suite = {
  name: "login",
  description: "one server: the cost of a login, and gets beside right and wrong logins",
  measures: [
    measure("login.cpu-ms", "ms", 5, async ({ server, logIn }, context) => {
      const sample = await runCallers(1, context.operations(1000), () => logIn(ADMIN), server.pid);
      return { ...sample, value: sample.cpuMicrosPerOp! / 1000 };
    }),
    measure("login.p99-ratio-beside-logins", "1", 5, (subject, context) =>
      p99Ratio(subject.other, context.operations(300), LOGINS_PER_S, () => subject.logIn(ADMIN)),
    ),
    measure("login.p99-ratio-beside-wrong", "1", 1, (subject, context) =>
      p99Ratio(subject.other, context.operations(10_000), WRONG_PER_S, async (index) => {
        const wrong = subject.logIn({ user: `user${index}`, password: "wrong" });
        const failure = await wrong.catch((error: unknown) => error);
        assert(isKvsError(failure, "UNAUTHENTICATED", "RATE_LIMITED"), "a wrong login is refused");
      }),
    ),
  ],
};

interface Subject {
  readonly server: KvsServer;
  /** The caller that stays. */
  readonly other: ConnectedDatabase;
  /** Connects as a new client, which has no token, and closes. */
  readonly logIn: (credentials: typeof ADMIN) => Promise<void>;
}

function measure(
  id: string,
  unit: string,
  samples: number,
  run: (subject: Subject, context: RunContext) => Promise<Sample>,
): Measure {
  let subject: Subject;
  return {
    id,
    unit,
    better: "less",
    samples,
    prepare: async ({ folder }) => {
      const server = await KvsServer.start(join(folder, id));
      const url = server.url("default");
      const other = await connect(url, { ...ADMIN, setupCode: "" });
      const environment = withOneSlowHash();
      const logIn: Subject["logIn"] = async (credentials) =>
        (await connectWith(environment, url, credentials)).close();
      await other.kv.put("key", 1);
      await logIn(ADMIN);
      subject = { server, other, logIn };
      return { type: "ready", dispose: () => other.close().then(() => server.stop()) };
    },
    run: (context) => run(subject, context),
  };
}

/** Clients derive their keys on machines of their own. Here that would take the server's processors. */
function withOneSlowHash(): Environment {
  const environment = createNodeEnvironment();
  const hashes = hashesOf(environment);
  let salted: Promise<Uint8Array> | undefined;
  const pbkdf2Sha256: typeof hashes.pbkdf2Sha256 = (...given) =>
    (salted ??= hashes.pbkdf2Sha256(...given));
  return { ...environment, hashes: { ...hashes, pbkdf2Sha256 } };
}

/**
 * The 99th percentile of one caller's gets beside logins, over that without them. Caller and logins share this process,
 * so the figure includes what the logins cost their client.
 */
async function p99Ratio(
  other: ConnectedDatabase,
  count: number,
  perS: number,
  logIn: (index: number) => Promise<void>,
): Promise<Sample> {
  const getsDuring = async (work: Promise<unknown>): Promise<Sample> => {
    let isDone = false;
    const ended = work.finally(() => (isDone = true));
    const gets = runCallersUntil(
      1,
      () => isDone,
      () => other.kv.get("key"),
    );
    return (await Promise.all([gets, ended]))[0];
  };
  const alone = await getsDuring(sleep((1000 * count) / perS));
  const logins = Array.from({ length: count }, (_, index) =>
    sleep((1000 * index) / perS).then(() => logIn(index)),
  );
  const beside = await getsDuring(Promise.all(logins));
  return { ...beside, value: beside.p99! / alone.p99! };
}
