// The benchmark fixture: a master, an agent, a private containerd with a small image, and `ctr` as the baseline.
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { type ContainerdDaemon, startContainerd } from "../../src/agents/runtimes/containerd/daemon.ts";
import { buildBusyboxArchive } from "../../src/host/containers/busybox-image.ts";
import type { LocalProcess } from "../../src/host/daemons/local-cluster.ts";
import { nodeClock } from "../../src/host/node/clock.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import { silentLogger } from "../../src/kernel/ports.ts";
import { startTestCluster, type TestCluster } from "../../test/support/cluster.ts";
import { benchCommand } from "../pipeline/cluster.ts";

const run = promisify(execFile);

export interface Fixture {
  readonly dir: string;
  readonly containerd: ContainerdDaemon;
  readonly cluster: TestCluster;
  readonly agent: LocalProcess;
  /** The archive path for tasks, and the name of the same image for `ctr`. */
  readonly image: { readonly archive: string; readonly name: string };
  /** Runs `ctr` in a separate namespace. */
  ctr(...args: readonly string[]): Promise<void>;
  close(): Promise<void>;
}

export async function createFixture(): Promise<Fixture> {
  const dir = await mkdtemp(join(tmpdir(), "tepui-bench-"));
  const containerd = await startContainerd({
    directory: join(dir, "containerd"),
    logger: silentLogger,
    clock: nodeClock,
  });
  const ctr = async (...args: readonly string[]) => {
    await run("ctr", ["--address", containerd.address, "--namespace", "peer", ...args]);
  };
  const image = { archive: join(dir, "busybox.tar"), name: "localhost/busybox:latest" };
  await buildBusyboxArchive(image.archive);
  await ctr("images", "import", "--index-name", image.name, image.archive);
  const cluster = await startTestCluster({
    command: benchCommand([]),
    masters: 1,
    agents: 1,
    cpus: 64,
    mem: 64_000,
    masterFlags: ["--log-level", "warn"],
    agentFlags: [
      "--runtime",
      "containerd",
      "--containerd-address",
      containerd.address,
      "--log-level",
      "warn",
    ],
  });
  await cluster.ready();
  return {
    dir,
    containerd,
    cluster,
    agent: assertDefined(cluster.agents[0], "the cluster has an agent"),
    image,
    ctr,
    async close() {
      await cluster.destroy();
      await containerd.stop();
      await rm(dir, { recursive: true, force: true });
    },
  };
}
