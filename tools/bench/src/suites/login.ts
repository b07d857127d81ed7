import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { cpuMicrosOf, mainThreadMicrosOf } from "../cpu.ts";
import { runCallersUntil } from "../load.ts";
import { type Sample } from "../sample.ts";
import { endChild, startChild } from "../servers/child-process.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import type { CrowdOrder } from "../servers/login-crowd.ts";
import { type Measure, type RunContext, type Suite } from "../suite.ts";

const CROWD = join(import.meta.dirname, "../servers/login-crowd.ts");
const ADMIN = { user: "admin", password: "bench" };
const RIGHT = { credentials: ADMIN, perS: 100 };
const WRONG = { perS: 1000 };
/** Not that of the users, which a server never shuts out. */
const STRANGERS_ADDRESS = "127.0.0.2";

/** What logins by password cost a server, and its other callers. */
export const loginSuite: Suite = {
  name: "login",
  description: "one server: the cost of a login, and gets beside right and wrong logins",
  measures: [
    measure("login.event-loop-ms", "ms", 5, async ({ server: { pid }, logIn }, context) => {
      const count = context.operations(300);
      const [mainBefore, allBefore] = [mainThreadMicrosOf(pid), cpuMicrosOf(pid)];
      await logIn({ ...RIGHT, count });
      return {
        value: (mainThreadMicrosOf(pid) - mainBefore) / count / 1000,
        cpuMicrosPerOp: (cpuMicrosOf(pid) - allBefore) / count,
      };
    }),
    ...[1, 64].flatMap((callers) => [
      measure(`login.p99-ratio-beside-logins.${callers}`, "1", 5, (subject, context) =>
        p99Ratio(subject, callers, { ...RIGHT, count: context.operations(200) }),
      ),
      control(`login.p99-ratio-beside-logins-elsewhere.${callers}`, 5, (subject, context) =>
        p99Ratio(subject, callers, { ...RIGHT, count: context.operations(200) }),
      ),
    ]),
    measure("login.p99-ratio-beside-wrong.64", "1", 3, besideWrong),
    control("login.p99-ratio-beside-wrong-elsewhere.64", 3, besideWrong),
  ],
};

type Logins = Omit<CrowdOrder, "url">;

type Run = (subject: Subject, context: RunContext) => Promise<Sample>;

interface Subject {
  readonly server: KvsServer;
  /** The client that stays. */
  readonly other: ConnectedDatabase;
  /** Has another process connect, log in and close, again and again. */
  readonly logIn: (logins: Logins) => Promise<void>;
  readonly close: () => Promise<void>;
}

function measure(id: string, unit: string, samples: number, run: Run): Measure {
  let subject: Subject;
  return {
    id,
    unit,
    better: "less",
    samples,
    prepare: async (context) => {
      subject = await context.subjects.open(startSubject, context);
      return { type: "ready", dispose: () => context.subjects.release(subject) };
    },
    run: (context) => run(subject, context),
  };
}

/** The crowd logs in to another server. What the callers notice of that comes from the cores that all share. */
function control(id: string, samples: number, run: Run): Measure {
  let subject: Subject;
  return {
    id,
    unit: "1",
    better: "less",
    samples,
    prepare: async (context) => {
      const here = await context.subjects.open(startSubject, context);
      const elsewhere = await context.subjects.open(startOtherSubject, context);
      subject = { ...here, logIn: elsewhere.logIn };
      const dispose = async (): Promise<void> => {
        await Promise.all([here, elsewhere].map((each) => context.subjects.release(each)));
      };
      return { type: "ready", dispose };
    },
    run: (context) => run(subject, context),
  };
}

/** A function of its own, because a quick run keeps one subject for each function. */
function startOtherSubject(context: RunContext): Promise<Subject> {
  return startSubject(context);
}

async function startSubject({ folder }: RunContext): Promise<Subject> {
  const server = await KvsServer.start(mkdtempSync(join(folder, "login-")));
  const url = server.url("default");
  const other = await connect(url, { ...ADMIN, setupCode: "" });
  const [users, strangers] = [startCrowd(url), startCrowd(url, STRANGERS_ADDRESS)];
  const logIn = (logins: Logins): Promise<void> =>
    (logins.credentials === undefined ? strangers : users).logIn(logins);
  await other.kv.put("key", 1);
  await logIn({ ...RIGHT, count: 1 });
  await logIn({ ...WRONG, count: 1 });
  const close = async (): Promise<void> => {
    await Promise.all([users.close(), strangers.close()]);
    await other.close();
    await server.stop();
  };
  return { server, other, logIn, close };
}

function startCrowd(url: string, ...source: string[]): Pick<Subject, "logIn" | "close"> {
  const crowd = startChild(process.execPath, [CROWD, ...source], {
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  const ended = once(crowd, "exit");
  const logIn = async (logins: Logins): Promise<void> => {
    crowd.send({ ...logins, url } satisfies CrowdOrder);
    const [answer] = await Promise.race([once(crowd, "message"), ended]);
    if (answer !== "done") throw new Error("the process that logs in has ended");
  };
  return { logIn, close: () => endChild(crowd) };
}

function besideWrong(subject: Subject, context: RunContext): Promise<Sample> {
  return p99Ratio(subject, 64, { ...WRONG, count: context.operations(10_000) });
}

/** The 99th percentile of gets beside logins, over that without them. */
async function p99Ratio(
  { other, logIn }: Subject,
  callers: number,
  logins: Logins,
): Promise<Sample> {
  const getsDuring = async (work: Promise<unknown>): Promise<Sample> => {
    let isDone = false;
    const ended = work.finally(() => (isDone = true));
    const gets = runCallersUntil(
      callers,
      () => isDone,
      () => other.kv.get("key"),
    );
    return (await Promise.all([gets, ended]))[0];
  };
  const alone = await getsDuring(sleep((1000 * logins.count) / logins.perS));
  const beside = await getsDuring(logIn(logins));
  return { ...beside, value: beside.p99! / alone.p99! };
}
