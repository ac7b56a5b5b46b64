// Runs the array as a job, on one master and one agent.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startLocalCluster } from "../../src/host/daemons/local-cluster.ts";
import { getJson, waitUntil } from "../nomad/side.ts";
import { benchCommand, cpuMicros, freePort } from "../pipeline/cluster.ts";
import { ServicesProcess } from "../services/process.ts";
import { measureMachine } from "./machine.ts";
import { type ArraySize, COMMAND, WARM_UP_ROUNDS } from "./workload.ts";

const SERVICES_PORT_OFFSET = 20;

/** @returns the machine's usage, and the CPU time of the master, the agent and the services process */
export async function runOnTepui({ cpus, tasks }: ArraySize, profiles: string, signal: AbortSignal) {
  const [port, dataDirectory] = [await freePort(), await mkdtemp(join(tmpdir(), "tepui-bench-arrays-"))];
  const cluster = await startLocalCluster({
    command: benchCommand(profiles === "" ? [] : ["--cpu-prof", `--cpu-prof-dir=${profiles}`]),
    masters: 1,
    agents: 1,
    port,
    dataDirectory,
    masterFlags: [],
    agentFlags: [],
    cpus,
    mem: 1_024 * cpus,
    logsToTerminal: false,
  });
  const services = new ServicesProcess({
    masters: cluster.masters.map(({ api }) => api),
    port: port + SERVICES_PORT_OFFSET,
    profiles: profiles || undefined,
  });
  const cpuOfAll = () => Promise.all([...cluster.masters, ...cluster.agents, services].map(cpuMicros));
  try {
    await services.ready();
    await waitUntil("the jobs framework", async () => (await getJson(`${services.api}/v1/jobs`)) !== null);
    await runArray(services, WARM_UP_ROUNDS * cpus, signal);
    const before = await cpuOfAll();
    const usage = await measureMachine(() => runArray(services, tasks, signal));
    const cpuMs = (await cpuOfAll()).map((micros, i) => (micros - (before[i] ?? 0)) / 1_000);
    return { ...usage, cpuMs };
  } finally {
    await services.kill("SIGTERM");
    await cluster.stop({ keepTasks: false });
    await rm(dataDirectory, { recursive: true, force: true });
  }
}

/** Resolves when the client sees that all tasks have succeeded */
async function runArray(services: ServicesProcess, instances: number, signal: AbortSignal): Promise<void> {
  const id = `array-${performance.now().toFixed()}`;
  await services.call("POST", "/v1/jobs", {
    id,
    run: { cmd: COMMAND, cpus: 1, mem: 128, disk: 0, instances },
  });
  await services.call("POST", `/v1/jobs/${id}/runs`);
  // The summary's size does not depend on the number of tasks.
  await waitUntil(`${instances} tasks`, async () => {
    signal.throwIfAborted();
    const { historySummary } = JSON.parse(await services.call("GET", `/v1/jobs/${id}?embed=historySummary`));
    if (historySummary.failureCount > 0) throw new Error(`a task of ${id} failed`);
    return historySummary.successCount > 0;
  });
}
