// A helper program that probes a server from inside a task's network namespace. It reads the request from stdin and
// writes the outcome to stdout.
import { text } from "node:stream/consumers";
import { networkProbes } from "./network-probes.ts";
import type { Outcome } from "./outcome.ts";
import type { InsideOrder } from "./question.ts";

const { question, timeoutMs } = JSON.parse(await text(process.stdin)) as InsideOrder;
const outcome = await networkProbes
  .ask(question, AbortSignal.timeout(timeoutMs))
  .catch((error: unknown): Outcome => ({ kind: "nothing", why: String((error as Error).message) }));
process.stdout.write(JSON.stringify(outcome));
