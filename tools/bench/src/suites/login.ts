import { once } from "node:events";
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
      control(callers),
    ]),
    measure("login.p99-ratio-beside-wrong.64", "1", 1, (subject, context) =>
      p99Ratio(subject, 64, { ...WRONG, count: context.operations(10_000) }),
    ),
  ],
};

type Logins = Omit<CrowdOrder, "url">;

interface Subject {
  readonly server: KvsServer;
  /** The client that stays. */
  readonly other: ConnectedDatabase;
  /** Has another process connect, log in and close, again and again. */
  readonly logIn: (logins: Logins) => Promise<void>;
  readonly stop: () => Promise<void>;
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
      subject = await startSubject(join(folder, id));
      return { type: "ready", dispose: subject.stop };
    },
    run: (context) => run(subject, context),
  };
}

/** The crowd logs in to another server. What the callers notice of that comes from the cores that all share. */
function control(callers: number): Measure {
  const id = `login.p99-ratio-beside-logins-elsewhere.${callers}`;
  let subject: Subject;
  return {
    id,
    unit: "1",
    better: "less",
    samples: 5,
    prepare: async ({ folder }) => {
      const here = await startSubject(join(folder, id));
      const elsewhere = await startSubject(join(folder, `${id}-other`));
      subject = { ...here, logIn: elsewhere.logIn };
      const dispose = async (): Promise<void> => {
        await Promise.all([here.stop(), elsewhere.stop()]);
      };
      return { type: "ready", dispose };
    },
    run: (context) => p99Ratio(subject, callers, { ...RIGHT, count: context.operations(200) }),
  };
}

async function startSubject(dataFolder: string): Promise<Subject> {
  const server = await KvsServer.start(dataFolder);
  const url = server.url("default");
  const other = await connect(url, { ...ADMIN, setupCode: "" });
  const crowd = startChild(process.execPath, [CROWD], {
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  const ended = once(crowd, "exit");
  const logIn = async (logins: Logins): Promise<void> => {
    crowd.send({ ...logins, url } satisfies CrowdOrder);
    const [answer] = await Promise.race([once(crowd, "message"), ended]);
    if (answer !== "done") throw new Error("the process that logs in has ended");
  };
  await other.kv.put("key", 1);
  await logIn({ ...RIGHT, count: 1 });
  const stop = async (): Promise<void> => {
    await endChild(crowd);
    await other.close();
    await server.stop();
  };
  return { server, other, logIn, stop };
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
