// Runs the scenarios of a machine that is short of memory or CPU time on this host's cgroups.
// Guards: nothing.
import { join } from "node:path";
import { afterAll, beforeAll, describe, onTestFinished, test } from "vitest";
import { type ContainerdDaemon, startContainerd } from "../../../../src/agents/runtimes/containerd/daemon.ts";
import { buildBusyboxArchive } from "../../../../src/host/containers/busybox-image.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { ensurePrograms } from "../../../support/programs.ts";
import { createWorkspace, realClock, type Workspace } from "../support.ts";
import { startMachine } from "./machine.ts";
import { SCENARIOS } from "./scenarios.ts";

let workspace: Workspace;
let daemon: ContainerdDaemon;
let image: string;

beforeAll(async () => {
  await ensurePrograms(["containerd", "runc", "busybox"]);
  workspace = await createWorkspace();
  image = join(workspace.directory, "busybox.tar");
  await buildBusyboxArchive(image);
  const directory = join(workspace.directory, "daemon");
  daemon = await startContainerd({ directory, logger: silentLogger, clock: realClock });
});

afterAll(async () => {
  await daemon.stop();
  await workspace.remove();
});

describe.each(Object.entries(SCENARIOS))("%s", (runtime, scenarios) => {
  test.each(Object.entries(scenarios))("%s", async (_name, scenario) => {
    const machine = await startMachine(daemon.address, runtime === "containerd" ? image : undefined);
    onTestFinished(machine.stop);
    await scenario(machine);
  });
});
