// Three masters with their services processes and one agent, installed from the output of `tepui setup` on simulated
// machines. The emulated agents and the clients run in the workstation's network namespace. No namespace has a route out.
import { join } from "node:path";
import { launcherCommand } from "../../src/host/launcher.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import type { Machine } from "../../test/machines/machine.ts";
import { followSteps, removeCgroups, startUnit, workDirectory } from "../../test/machines/setup-cluster.ts";
import { createSite, type Site } from "../../test/machines/site.ts";
import { eventually } from "../../test/support/cluster.ts";
import type { Cleanup } from "../raft-vs-etcd/cleanup.ts";
import type { AgentFunctions } from "./agents-process.ts";
import type { ClientFunctions } from "./clients-process.ts";
import { countsOf, sumOfMetric } from "./counts.ts";
import { startRemote } from "./remote.ts";
import { CLUSTER, REAL_AGENT_RESOURCES } from "./workload.ts";

const MASTERS = 3;
const START_TIMEOUT_MS = 100_000;

export type ScaleCluster = Awaited<ReturnType<typeof startScaleCluster>>;

/** @param sources a checkout. Its own emulated agents and clients run too, because they speak its protocols */
export async function startScaleCluster(sources: string, nodeFlags: readonly string[], cleanup: Cleanup) {
  const command = launcherCommand(nodeFlags, join(sources, "bin/tepui.mjs"));
  const site = await createSite("scale", MASTERS + 1, command);
  const masters = site.servers.slice(0, MASTERS);
  const realAgent = assertDefined(site.servers[MASTERS], "the agent's machine");
  cleanup.add(() => site.destroy().then(() => removeCgroups(workDirectory(site, realAgent))));
  const units = new Map(await install(site, masters, realAgent));
  const createToken = async (args: string) =>
    (await site.workstation.run(`. ${CLUSTER}/admin/env; tepui tokens create ${args}`)).trim();
  const authority = join(site.workstation.home, CLUSTER, "authority");
  const env = {
    PATH: process.env.PATH ?? "",
    NODE_EXTRA_CA_CERTS: join(authority, "ca.pem"),
    TEPUI_TOKEN: await eventually("a leader", () => createToken("bench --role admin"), START_TIMEOUT_MS),
  };
  const node = [...site.network.inside("workstation"), process.execPath, "--max-semi-space-size=32"];
  const fleet = startRemote<AgentFunctions>([...node, join(sources, "bench/scale/agents-process.ts")], env);
  const clients = startRemote<ClientFunctions>(
    [...node, join(sources, "bench/scale/clients-process.ts")],
    env,
  );
  for (const remote of [fleet, clients]) cleanup.add(async () => remote.stop());
  const unit = ({ hostname }: Machine, daemon: string) =>
    assertDefined(units.get(`${hostname}/tepui-${daemon}`), daemon);
  const api =
    (port: number) =>
    (method: string, path: string, body: object | null = null, token = env.TEPUI_TOKEN) =>
      clients.call("request", method, `https://${masters[0]?.address}:${port}${path}`, body, token);
  /** The masters in the order in which they won elections. Reading their logs costs them nothing. */
  const leaders = () =>
    masters
      .flatMap((machine) => electionTimes(unit(machine, "master").log()).map((time) => ({ machine, time })))
      .sort((a, b) => a.time - b.time)
      .map(({ machine }) => machine);
  const leader = () => assertDefined(leaders().at(-1), "a leader");
  const scrape = ({ address }: Machine) => clients.call("request", "GET", `https://${address}:5050/metrics`);
  return {
    masters,
    realAgent,
    authority,
    fleet,
    clients,
    units,
    unit,
    createToken,
    masterApi: api(5050),
    servicesApi: api(5059),
    leader,
    elections: () => leaders().length,
    metric: async (machine: Machine, name: string) => sumOfMetric(await scrape(machine), name),
    leaderCounts: async () => countsOf(await scrape(leader()), unit(leader(), "master").pid() ?? 0),
    async startMaster(machine: Machine): Promise<void> {
      units.set(
        `${machine.hostname}/tepui-master`,
        await startUnit(machine, "/etc/tepui/tepui-master.service"),
      );
    },
  };
}

async function install(site: Site, masters: readonly Machine[], agent: Machine) {
  const { workstation } = site;
  const addresses = masters.map(({ address }) => address).join(",");
  const steps = await workstation.run(
    `tepui setup ${CLUSTER} --masters ${addresses} --agents ${agent.address}`,
    // The previous release lacks the flag --no-encrypt-network.
    { env: { TEPUI_SETUP_ENCRYPT_NETWORK: "false" } },
  );
  const file = join(workstation.home, CLUSTER, "a1", "agent.json");
  const changes = { resources: REAL_AGENT_RESOURCES, "work-dir": workDirectory(site, agent) };
  await workstation.write(file, JSON.stringify({ ...JSON.parse(await workstation.read(file)), ...changes }));
  return await followSteps(site, steps);
}

function electionTimes(log: string): readonly number[] {
  const lines = log.split("\n").filter((line) => line.includes('"msg":"leading"'));
  return lines.map((line) => (JSON.parse(line) as { readonly time: number }).time);
}
