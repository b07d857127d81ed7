import { type Sample } from "../sample.ts";
import { type Make, contenderOn } from "../search/built-once.ts";
import { type Contender, type RunContext } from "../suite.ts";
import { answerText } from "./answers.ts";
import { type CpuMeter } from "./cpu-meter.ts";
import { countOf } from "./data-sets.ts";
import { type QueryServer } from "./query-server.ts";
import { type Query } from "./query.ts";
import { typedTables } from "./typed-tables.ts";

const QUICK_CALLS = 2;

/** Takes the samples of one side of a row, and numbers its calls. */
export class Side {
  readonly #query: Query;
  readonly #onAnswers: (texts: readonly string[]) => void;
  #serial = 0;

  constructor(query: Query, onAnswers: (texts: readonly string[]) => void) {
    this.#query = query;
    this.#onAnswers = onAnswers;
  }

  throughDriver(start: Make<QueryServer>): Contender {
    const query = this.#query;
    return contenderOn(start, async (server, context) => {
      const target = await server.load(query.on, context);
      for (const name of query.joins ?? []) await server.load(name, context);
      await query.setUp?.(target);
      return this.#sample(
        server.meter,
        context,
        (serial) => query.call(target, serial),
        () => query.check?.(target),
      );
    });
  }

  throughSql(sql: NonNullable<Query["sql"]>): Contender {
    return contenderOn(typedTables, ({ client, meter }, context) => {
      const count = countOf(this.#query.on, context);
      return this.#sample(meter, context, (serial) =>
        client.query(sql(count, serial)).then(({ rows }) => rows),
      );
    });
  }

  async #sample(
    meter: CpuMeter,
    { isQuick }: RunContext,
    call: (serial: number) => Promise<unknown>,
    check?: () => Promise<unknown> | undefined,
  ): Promise<Sample> {
    const calls = Math.min(this.#query.calls ?? 1, isQuick ? QUICK_CALLS : Infinity);
    const answers: unknown[] = [];
    const value = await meter.measureCpuMs(async () => {
      while (answers.length < calls) answers.push(await call(this.#serial++));
    });

    const texts = answers.map((answer) => answerText(answer, this.#query.isUnordered));
    this.#onAnswers([...texts, answerText((await check?.()) ?? null)]);
    return { value, cpuMicrosPerOp: (value * 1000) / calls };
  }
}
