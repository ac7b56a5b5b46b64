// Tests the agent's runtimes with a launch that depends on no image, registry or task definition.
import { randomUUID } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { asId, type ContainerId } from "../../kernel/ids.ts";
import type { ContainerSpec, Runtime } from "../runtime.ts";

/** Rejects with the cause if a launch fails. The supervisor removes the process when it exits, like any unknown container. */
export async function probeLaunch(runtime: Runtime, workDirectory: string): Promise<void> {
  // The sandboxes may be on a disk of their own.
  const sandbox = join(workDirectory, "slaves", "launch-probe");
  await mkdir(sandbox, { recursive: true });
  try {
    await runtime.probe?.(probeSpec(sandbox));
    await runtime.launch(probeSpec(sandbox));
  } finally {
    await rm(sandbox, { recursive: true, force: true }).catch(() => undefined);
  }
}

export function probeSpec(sandbox: string): ContainerSpec {
  return {
    id: asId<ContainerId>(`probe-${randomUUID()}`),
    argv: ["/bin/sh", "-c", ":"],
    environment: {},
    sandbox,
    sandboxMount: "/sandbox",
    limits: { cpuMillis: 0, cpuHard: false, memoryBytes: 0 },
  };
}
