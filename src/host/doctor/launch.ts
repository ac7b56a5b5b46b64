// Launches a task in each of the agent's runtimes. It has a directory, cgroups and a containerd namespace of its own, so a
// running agent never sees it.

import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerExit, Runtime } from "../../agents/runtime.ts";
import { probeSpec } from "../../agents/runtimes/launch-probe.ts";
import { COMMAND_VARIABLE } from "../../contract/executor-labels.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { silentLogger } from "../../kernel/ports.ts";
import { describeWaitStatus } from "../../kernel/wait-status.ts";
import type { AgentConfig } from "../daemons/run-agent.ts";
import { type Daemon, severityFor } from "./daemon.ts";
import { nearestExisting } from "./disk.ts";
import { type Finding, finding, needsRoot } from "./finding.ts";
import { LAUNCH_TIMEOUT_MS } from "./limits.ts";
import { isRoot } from "./programs.ts";

type Trial = (runtime: Runtime, sandbox: string, exit: Promise<ContainerExit>) => Promise<void>;

const CONTAINERD_NAMESPACE = "tepui-doctor";

/** @param hasContainerd false if containerd does not respond, which its own check reports */
export async function checkLaunch(daemon: Daemon, hasContainerd: boolean): Promise<readonly Finding[]> {
  const { runtime, dataDirectory } = daemon;
  if (runtime === null || dataDirectory === null) return [];
  if (!isRoot()) return [needsRoot("launch", "launching a test task")];
  const check = (subject: string, config: AgentConfig["runtime"], trial: Trial) =>
    withTimeout(runTrial(dataDirectory, config, trial)).then(
      () => finding("launch", "ok", `the test launch of ${subject} succeeded`),
      (error: unknown) =>
        finding(
          "launch",
          severityFor(daemon),
          `the test launch of ${subject} failed: ${errorMessage(error)}`,
        ),
    );
  const plain = await check("a process", { kind: "process" }, runProcess);
  if (runtime.config.kind === "process" || !hasContainerd) return [plain];
  return [
    plain,
    await check("a container", { ...runtime.config, namespace: CONTAINERD_NAMESPACE }, startContainer),
  ];
}

async function runTrial(workDirectory: string, config: AgentConfig["runtime"], trial: Trial): Promise<void> {
  const { buildRuntime } = await import("../daemons/run-agent.ts");
  const dir = await mkdtemp(join(nearestExisting(workDirectory), ".tepui-doctor-"));
  let onExit: (exit: ContainerExit) => void = () => undefined;
  const exit = new Promise<ContainerExit>((resolve) => {
    onExit = resolve;
  });
  const runtime = await buildRuntime(
    { runtime: config, logger: silentLogger, switchUser: true },
    join(dir, "runtime"),
  );
  try {
    await runtime.start(onExit);
    await trial(runtime, dir, exit);
  } finally {
    await runtime.stop();
    await rm(dir, { recursive: true, force: true });
  }
}

/** The process is an executor, because executors also need the agent's script. */
async function runProcess(runtime: Runtime, sandbox: string, exit: Promise<ContainerExit>): Promise<void> {
  const spec = {
    ...probeSpec(sandbox),
    argv: ["/bin/sh", "-c", `test -x "$${COMMAND_VARIABLE}"`],
    executor: {},
  };
  await runtime.launch(spec);
  const { waitStatus } = await exit;
  await runtime.remove(spec.id);
  if (waitStatus !== 0) throw new Error(`the command ${describeWaitStatus(waitStatus)}`);
}

async function startContainer(runtime: Runtime, sandbox: string): Promise<void> {
  await runtime.probe?.(probeSpec(sandbox));
}

/** The timer also keeps the process alive while it waits for the task. */
function withTimeout(work: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error("it timed out")), LAUNCH_TIMEOUT_MS);
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
