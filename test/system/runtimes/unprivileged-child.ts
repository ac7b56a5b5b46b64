// A stand-in agent without root. It joins the given cgroups, runs one task, and prints the task's memory limit, the
// prediction of `checkLimits` and the warnings.
// Usage: node unprivileged-child.ts <uid> <spec as JSON> <cgroup directory>...
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerSpec } from "../../../src/agents/runtime.ts";
import { checkLimits } from "../../../src/agents/runtimes/cgroups/placement.ts";
import { createProcessRuntime } from "../../../src/agents/runtimes/process/process-runtime.ts";
import { silentLogger } from "../../../src/kernel/ports.ts";
import { realClock } from "./support.ts";

const [uid, specText = "", ...cgroups] = process.argv.slice(2);
const spec = JSON.parse(specText) as ContainerSpec;
for (const dir of cgroups) await writeFile(join(dir, "cgroup.procs"), "0");
process.setgid?.(Number(uid));
process.setuid?.(Number(uid));

// An agent's server keeps its process alive; the runtime does not.
const keepAlive = setInterval(() => undefined, 60_000);
const predicted = await checkLimits();
const warnings: object[] = [];
const runtime = createProcessRuntime({
  directory: join(spec.sandbox, "runtime"),
  logger: { ...silentLogger, warn: (event, fields) => void warnings.push({ event, ...fields }) },
  clock: realClock,
});
await runtime.start(() => undefined);
const { pid } = await runtime.launch(spec);
const limit = (await runtime.statistics?.(spec.id, pid))?.mem_limit_bytes ?? null;
await runtime.remove(spec.id);
await runtime.stop();
clearInterval(keepAlive);
process.stdout.write(JSON.stringify({ limit, predicted, warnings }));
