/** The first file of a `Host`'s thread or process. */
import { answerCalls } from "./answer-calls.ts";

answerCalls();
