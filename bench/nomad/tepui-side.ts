// Three masters, and an agent that runs plain processes.
import { spawn } from "node:child_process";
import { join } from "node:path";
import { startLocalCluster } from "../../src/host/daemons/local-cluster.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import { Tasks } from "../agent/tasks.ts";
import { type MachineUsage, measureMachine } from "../arrays/machine.ts";
import { getJson, NOBODY, SERVERS, type Side, TASK_COMMAND, waitUntil } from "./side.ts";

/** Not the default of 5050, because `fetch` refuses the second master's port, 5060. */
const PORT = 15_050;

export async function startTepui(launcher: string, directory: string): Promise<Side> {
  const asNobody = ["setpriv", `--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups"];
  const command = ["--chdir", directory, `HOME=${directory}`, ...asNobody, launcher];
  const cluster = await startLocalCluster({
    command: ["env", ...command],
    masters: SERVERS,
    agents: 0,
    port: PORT,
    dataDirectory: directory,
    masterFlags: [],
    agentFlags: [],
    cpus: 0,
    mem: 0,
    logsToTerminal: false,
  });
  cluster.onUnexpectedExit(({ name }, code) => {
    throw new Error(`master ${name} exited with code ${code}`);
  });
  const apis = cluster.masters.map(({ api }) => api);
  await waitUntil("Tepui's leader", async () => (await Promise.all(apis.map(isLeader))).includes(true));
  return {
    pids: cluster.masters.map(({ pid }) => assertDefined(pid(), "the master is running")),
    async runTasks(count) {
      const agent = [
        "agent",
        "--master",
        apis.join(),
        "--work-dir",
        join(directory, "agent"),
        "--no-switch-user",
      ];
      const flags = ["--listen", "127.0.0.1", "--resources", `cpus:${count};mem:${64 * count}`];
      spawn("env", [...command, ...agent, ...flags, "--log-level", "error"], { stdio: ["ignore", 2, 2] });
      await waitUntil("Tepui's agent", async () => {
        const agents = await getJson<{ readonly slaves: readonly unknown[] }>(`http://${apis[0]}/slaves`);
        return agents?.slaves.length === 1;
      });
      return await launch(apis, count);
    },
  };
}

async function isLeader(api: string): Promise<boolean> {
  return (await getJson<{ readonly ready: boolean }>(`http://${api}/tepui/v1/status`))?.ready === true;
}

/** The time includes the subscription and the first offer, as Nomad's includes scheduling. */
async function launch(apis: readonly string[], count: number): Promise<MachineUsage> {
  const tasks = new Tasks(apis);
  const usage = await measureMachine(async () => {
    const running = Array.from({ length: count }, () => tasks.run(TASK_COMMAND, "TASK_RUNNING"));
    await Promise.all([tasks.start(), ...running]);
  });
  await tasks.killAll();
  await tasks.stop();
  return usage;
}
