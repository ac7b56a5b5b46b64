// The node executor: checks and prepares the host, and then hands over to a `RunningNode`.
import { lookup } from "node:dns/promises";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { delimiter } from "node:path";
import { type AgentGpus, CGROUP_VARIABLE, GPUS_VARIABLE } from "../../../contract/executor-labels.ts";
import { forward } from "../executors/forward.ts";
import { missingNodePrograms, searchPath } from "../executors/programs.ts";
import { type ExecutorDefinition, type ExecutorHandlers, parseData } from "../executors/run-executor.ts";
import { requireVersions } from "../executors/versions.ts";
import { NODE_PROGRAMS } from "../model.ts";
import { delegatedNetwork, setUpServiceRange } from "../network/pod-network.ts";
import type { NodeTaskData } from "../protocol.ts";
import { prepareCgroup } from "./cgroups.ts";
import { claimHost } from "./host.ts";
import { prepareMounts } from "./mounts.ts";
import { type NodeContext, type NodeProgram, startContainerd } from "./programs.ts";
import { RunningNode } from "./running-node.ts";

/** With systemd-resolved, /etc/resolv.conf names a loopback address, which pods cannot reach. */
const UPSTREAM_RESOLV_CONF = "/run/systemd/resolve/resolv.conf";

export const nodeExecutor: ExecutorDefinition<NodeProgram> = { programs: NODE_PROGRAMS, start };

async function start(context: NodeContext): Promise<ExecutorHandlers> {
  const { spec, agent, sandbox, privateDir, pkiDir } = context;
  const delegated = process.env[CGROUP_VARIABLE];
  if (delegated === undefined)
    throw new Error(
      `Agent ${agent.hostname} cannot create cgroups, which a node needs. Run tepui doctor there.`,
    );
  const network = delegatedNetwork(process.env);
  await requireTools(context);
  const versions = await requireVersions(context.programs, agent.hostname);
  await claimHost({ cluster: spec.name, hostname: agent.hostname, privateDir });
  await prepareMounts(sandbox, privateDir, network.cniCacheDir);
  const cgroup = await prepareCgroup(delegated);
  await setUpServiceRange(network, spec.serviceRange, () => void context.supervisor.restart("kube-proxy"));
  const forwarder = await forward({ host: "127.0.0.1", port: 0 });
  const { address } = await lookup(context.address, 4);
  const { nodeName, labels = {} } = parseData<NodeTaskData>(context.task.data);
  const gpus = process.env[GPUS_VARIABLE];
  const settings = {
    spec,
    versions,
    nodeName,
    network,
    pkiDir,
    // The kubelet refuses a loopback address.
    address: address.startsWith("127.") ? network.hostAddress : address,
    cgroupRoot: cgroup.root,
    oomScoreAdj: Number(await readFile("/proc/self/oom_score_adj", "utf8")),
    resolvConf: existsSync(UPSTREAM_RESOLV_CONF) ? UPSTREAM_RESOLV_CONF : "/etc/resolv.conf",
    apiPort: forwarder.port,
    gpus: gpus === undefined ? undefined : (JSON.parse(gpus) as AgentGpus),
  };
  await startContainerd(context, settings);
  return new RunningNode({ context, settings, labels, cgroup, forwarder });
}

/** Also sets the PATH that all programs inherit. */
async function requireTools({ spec, agent }: NodeContext): Promise<void> {
  process.env.PATH = searchPath(spec.programs, process.env).join(delimiter);
  const missing = await missingNodePrograms(spec.programs, process.env);
  if (missing.length > 0)
    throw new Error(`Agent ${agent.hostname} does not have ${missing.join(", ")} in ${process.env.PATH}`);
}
