// Runs inside the VM, in a unit like the agent's. Its arguments are a runtime and the path of an image, or "reserve".
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { inspect } from "node:util";
import { allocatableBytes } from "../../src/agents/detect-machine.ts";
import { memoryValue } from "../../src/agents/runtimes/cgroups/memory.ts";
import { type Machine, MB, startMachine } from "../system/runtimes/memory/machine.ts";
import { SCENARIOS } from "../system/runtimes/memory/scenarios.ts";

/** Prints how far the limit of this agent's tasks is below the machine's allocatable memory. */
async function reserve({ runtime, subtree }: Machine): Promise<void> {
  await runtime.memoryGuard?.enforceReserve(512 * MB);
  const limit = memoryValue(2, dirname(subtree.parent), "limit") ?? Number.NaN;
  process.stdout.write(`${(allocatableBytes() - limit) / MB}\n`);
}

const GROUPS = { ...SCENARIOS, reserve: { reserve } };
const [group, image] = process.argv.slice(2);
for (const [name, scenario] of Object.entries(GROUPS[group as keyof typeof GROUPS])) {
  const machine = await startMachine("/run/containerd/containerd.sock", image);
  assert.equal(machine.subtree.version, 2);
  process.stderr.write(`${name}\n`);
  await scenario(machine).catch((error: unknown) => {
    process.stderr.write(`FAILED: ${inspect(error)}\n`);
    process.exitCode = 1;
  });
  await machine.stop();
}
process.exit();
