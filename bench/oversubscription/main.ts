// Measures what oversubscription costs a service, or what it gains on a trace. See docs/reference/performance.md.
import { parseOptions, report } from "../suite/benchmark.ts";
import { measureService } from "./service.ts";
import { measureTrace } from "./trace.ts";

const options = parseOptions("Loads an HTTP service with and without revocable tasks, in turn. Needs root.", {
  rounds: [25, "the pairs of measurements for each load"],
  trace: ["", "replay this directory of the Bitbrains trace instead, such as rnd/2013-8; needs no root"],
});

report(options.trace === "" ? await measureService(options.rounds) : measureTrace(options.trace));
