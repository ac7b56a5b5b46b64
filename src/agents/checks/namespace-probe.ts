// A helper program that probes a server from inside a task's network namespace. It reads the request from stdin and
// writes the outcome to stdout.
import { text } from "node:stream/consumers";
import { networkProbes } from "./network-probes.ts";
import type { CheckOutcome } from "./outcome.ts";
import type { NamespaceProbeRequest } from "./probe.ts";

const { question: probe, timeoutMs } = JSON.parse(await text(process.stdin)) as NamespaceProbeRequest;
const outcome = await networkProbes
  .probe(probe, AbortSignal.timeout(timeoutMs))
  .catch((error: unknown): CheckOutcome => ({ kind: "nothing", why: String((error as Error).message) }));
process.stdout.write(JSON.stringify(outcome));
