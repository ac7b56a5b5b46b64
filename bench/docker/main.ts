// Compares the docker CLI's time on Tepui and on a real dockerd. Each engine has one machine without a route out, and
// serves a Unix socket. Needs root. See docs/reference/performance.md.
import { assertDefined } from "../../src/kernel/assert.ts";
import { pushBuildKitImage, useBuildx } from "../../test/docker/buildkit.ts";
import { createClient, type DockerClient, installDockerCli } from "../../test/docker/client.ts";
import { startReference } from "../../test/docker/reference.ts";
import { startUp, UP_SOCKET } from "../../test/docker/up.ts";
import { createSite } from "../../test/machines/site.ts";
import { createCleanup } from "../raft-vs-etcd/cleanup.ts";
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import { median } from "../suite/statistics.ts";
import { type Cell, cost, reference, type Target } from "../suite/table.ts";
import { WORKLOADS, type Workload } from "./workloads.ts";

const options = parseOptions("Runs the docker CLI against Tepui and against dockerd in turn. Needs root.", {
  only: ["", `some of ${Object.keys(WORKLOADS).join(", ")}, separated by commas`],
  repeat: [1, "multiplies the number of rounds"],
});
const parts = selectParts(options.only, Object.keys(WORKLOADS));
const rows: Cell[][] = [];
const targets: Target[] = [];

/** The shell measures, so that entering the machine does not count. */
async function milliseconds(client: DockerClient, { script, after = "" }: Workload): Promise<number> {
  const times = await client.run(`cd "$HOME"; start=$EPOCHREALTIME
    { ${script}; } > /dev/null
    echo $start $EPOCHREALTIME
    { :; ${after} } > /dev/null`);
  const [start = 0, end = 0] = times.split(" ").map(Number);
  return (end - start) * 1_000;
}

async function measure(workload: Workload, dockerd: DockerClient, tepui: DockerClient): Promise<void> {
  console.error(`Measuring ${workload.title}`);
  const sides = [dockerd, tepui].map((client) => ({ client, samples: [] as number[] }));
  for (const { client } of sides) await client.run(`cd "$HOME"\n${workload.setUp ?? ""}`);
  for (let round = 0; round < workload.rounds * options.repeat; round++)
    for (const { client, samples } of round % 2 === 0 ? sides : sides.toReversed())
      samples.push(await milliseconds(client, workload));
  const [theirs = 0, ours = 0] = sides.map(({ samples }) => median(samples));
  rows.push([workload.title, reference(theirs, "ms"), cost(ours, "ms")]);
  targets.push({ name: workload.title, figure: cost(ours / theirs, "× dockerd"), bound: workload.target });
}

const cleanup = createCleanup();
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => void cleanup.run().then(() => process.exit(1)));
try {
  const dockerd = await startReference();
  cleanup.add(() => dockerd.destroy());
  const site = await createSite("up", 1);
  const machine = assertDefined(site.servers[0], "the machine");
  const destroy = cleanup.add(() => site.destroy());
  await installDockerCli(site);
  const up = await startUp(machine);
  const tepui = await createClient(machine, "user", "127.0.0.1", { DOCKER_HOST: UP_SOCKET });
  if (parts.has("rebuild")) {
    await pushBuildKitImage(site);
    for (const client of [dockerd.client, tepui]) await useBuildx(client);
  }
  for (const client of [dockerd.client, tepui]) await client.run("docker run --rm busybox true");
  for (const [name, workload] of Object.entries(WORKLOADS))
    if (parts.has(name)) await measure(workload, dockerd.client, tepui);
  report({ id: "docker", columns: ["Command", "dockerd", "Tepui"], rows, targets });
  await up.stop("SIGINT");
  await destroy();
} finally {
  await cleanup.run();
}
