// Compares the docker CLI's time on Tepui and on a real dockerd. Each engine has one machine without a route out, and
// serves a Unix socket. Needs root. See docs/reference/performance.md.
import { loadavg } from "node:os";
import { parseArgs } from "node:util";
import { assertDefined } from "../../src/kernel/assert.ts";
import { createClient, type DockerClient, installDockerCli } from "../../test/docker/client.ts";
import { startReference } from "../../test/docker/reference.ts";
import { startUp, UP_SOCKET } from "../../test/docker/up.ts";
import { createSite } from "../../test/machines/site.ts";
import { createCleanup } from "../raft-vs-etcd/cleanup.ts";
import { median } from "../raft-vs-etcd/level.ts";
import { WORKLOADS, type Workload } from "./workloads.ts";

const USAGE = `Usage: npm run bench:docker -- [options]

Runs the docker CLI against \`tepui up --docker\` and against dockerd, alternating, and prints medians. Needs root.

  --only NAMES  some of these, separated by commas (default: all)
${Object.entries(WORKLOADS)
  .map(([name, { title }]) => `                ${name.padEnd(8)} ${title}`)
  .join("\n")}`;

const { values } = parseArgs({
  options: {
    only: { type: "string", default: Object.keys(WORKLOADS).join(",") },
    help: { type: "boolean", short: "h" },
  },
});
const workloads = values.only.split(",").map((name) => WORKLOADS[name.trim().toLowerCase()]);
if (values.help === true || workloads.includes(undefined)) {
  console.log(USAGE);
  process.exit(values.help === true ? 0 : 2);
}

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
  const sides = [dockerd, tepui].map((client) => ({ client, samples: [] as number[] }));
  for (const { client } of sides) await client.run(`cd "$HOME"\n${workload.setUp ?? ""}`);
  for (let round = 0; round < workload.rounds; round++)
    for (const { client, samples } of round % 2 === 0 ? sides : sides.toReversed())
      samples.push(await milliseconds(client, workload));
  const [reference = 0, ours = 0] = sides.map(({ samples }) => median(samples));
  const ratio = `${(ours / reference).toFixed(2)} × (target: at most ${workload.target.toFixed(1)} ×)`;
  console.log(`${workload.title}: dockerd ${reference.toFixed(0)} ms, Tepui ${ours.toFixed(0)} ms, ${ratio}`);
}

const cleanup = createCleanup();
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.once(signal, () => void cleanup.run().then(() => process.exit(1)));
try {
  const reference = await startReference();
  cleanup.add(() => reference.destroy());
  const site = await createSite("up", 1);
  const machine = assertDefined(site.servers[0], "the machine");
  const destroy = cleanup.add(() => site.destroy());
  await installDockerCli(site);
  const up = await startUp(machine);
  const tepui = await createClient(machine, "user", "127.0.0.1", { DOCKER_HOST: UP_SOCKET });
  for (const client of [reference.client, tepui]) await client.run("docker run --rm busybox true");
  console.log(`Load average before the run: ${loadavg()[0]?.toFixed(1)}`);
  for (const workload of workloads) if (workload) await measure(workload, reference.client, tepui);
  await up.stop("SIGINT");
  await destroy();
} finally {
  await cleanup.run();
}
