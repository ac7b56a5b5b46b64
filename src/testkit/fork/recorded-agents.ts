// Describes the agents of a recorded moment as simulated machines: their hardware, their disks, and when they run.
import { toSupervisorSettings } from "../../agents/agent-types.ts";
import type { ClusterNetworkLink } from "../../agents/ports.ts";
import { resourcesToWire } from "../../api/convert/resources.ts";
import type { AgentInfo } from "../../contract/types.ts";
import type { AgentId } from "../../kernel/ids.ts";
import { scalarOf } from "../../placement/resources/resources.ts";
import { gpuConditionOf } from "../../state/health/gpus.ts";
import type { Agent, ClusterState } from "../../state/model.ts";
import { pairsOf } from "../../state/pairs.ts";
import { usesOf } from "../../state/usage.ts";
import { gpuNames, type Hardware } from "../agent-specs.ts";
import { fakeClusterNetwork } from "../machines/agent-fakes.ts";
import { type AgentContents, agentSettings, WORK_DIRECTORY } from "../machines/agent-machine.ts";
import { CLOSED_PORT } from "../machines/ports.ts";
import { agentRecords } from "./agent-records.ts";
import { agentDisk } from "./disks.ts";
import { RUN_TIME_ERROR_MS_MAX } from "./limits.ts";
import { laterEvents, type Recording, wasUp } from "./recording.ts";
import { type TaskLife, taskKey } from "./task-lives.ts";

export interface RecordedAgent extends Hardware {
  readonly name: string;
  readonly contents: AgentContents & Omit<ReturnType<typeof agentRecords>, "changes">;
  /** From the moment of the fork. Undefined if the agent is down until the end of the log. */
  readonly startsAfterMs: number | undefined;
  /** Its containers are gone. */
  readonly hasLostPower: boolean;
}

/** The simulation's other machines. */
const RESERVED_NAME = /^(m\d|services\d|test|scheduler)$/;

export async function recordedAgents(
  recording: Recording,
  lives: ReadonlyMap<string, TaskLife>,
): Promise<readonly RecordedAgent[]> {
  const { state } = recording;
  const starts = startTimes(recording);
  const byName = new Map<string, RecordedAgent>();
  // An agent that has replaced another one on its machine gets the machine's name.
  const isDown = ({ id }: Agent): number => Number(starts.get(id) !== 0);
  for (const agent of [...state.agents.values()].sort((a, b) => isDown(a) - isDown(b))) {
    const { hostname } = agent.spec;
    const name = byName.has(hostname) || RESERVED_NAME.test(hostname) ? agent.id : hostname;
    const hardware = hardwareOf(state, agent);
    const settings = toSupervisorSettings({
      settings: agentSettings(name, { ...hardware, port: CLOSED_PORT }),
      runtime: { name: "containerd" },
      sandboxes: WORK_DIRECTORY,
      volumes: WORK_DIRECTORY,
    });
    const { changes, ...records } = agentRecords(state, agent, settings);
    const contents = { ...records, disk: await agentDisk(changes) };
    const startsAfterMs = starts.get(agent.id);
    const hasLostPower =
      startsAfterMs === undefined ||
      (startsAfterMs > 0 && returnsEmpty(agent, state.time + startsAfterMs, lives));
    byName.set(name, { ...hardware, name, contents, startsAfterMs, hasLostPower });
  }
  return [...byName.values()];
}

/** An agent that is down returns when it did in the log. */
function startTimes(recording: Recording): ReadonlyMap<AgentId, number> {
  const { state } = recording;
  const agents = [...state.agents.values()];
  const starts = new Map(
    agents.filter(({ connection }) => wasUp(state, connection)).map(({ id }) => [id, 0]),
  );
  const absent = new Set(state.absentAgents.keys());
  for (const { event, afterMs } of laterEvents(recording)) {
    if (event.kind === "AgentUnreachable" && absent.has(event.agentId)) starts.delete(event.agentId);
    const returns = event.kind === "AgentReregistered" || event.kind === "AgentResumed";
    if (returns && absent.delete(event.agentId) && !starts.has(event.agentId))
      starts.set(event.agentId, afterMs);
  }
  return starts;
}

/** Whether the agent had none of its tasks when it returned. @param at cluster time */
function returnsEmpty({ tasks }: Agent, at: number, lives: ReadonlyMap<string, TaskLife>): boolean {
  return [...pairsOf(tasks)].every(([frameworkId, taskId]) => {
    const end = lives.get(taskKey(frameworkId, taskId))?.end;
    return end !== undefined && end.state !== "TASK_KILLED" && end.at <= at + RUN_TIME_ERROR_MS_MAX;
  });
}

function hardwareOf(state: ClusterState, agent: Agent): Hardware {
  const { id, spec } = agent;
  const { hostname, resources, wire, architecture, emulates } = spec;
  const info = {
    ...(wire as Partial<AgentInfo>),
    hostname,
    resources: resourcesToWire(resources, "refined", null),
  };
  const clusterNetwork = clusterNetworkOf(state, id);
  const gpus = gpuNames(Math.ceil(scalarOf(resources, "gpus") / 1_000));
  const gpuProblem = gpuProblemOf(state, agent, gpus.length);
  return {
    slowness: 1,
    info,
    architecture,
    gpus,
    emulates,
    gpuProblem,
    lacksCeph: state.ceph?.config != null && spec.takesRbd !== true,
    revocablePercent: revocablePercentOf(agent),
    ...(clusterNetwork && { clusterNetwork }),
  };
}

function revocablePercentOf({ oversubscription, spec }: Agent): Hardware["revocablePercent"] {
  if (oversubscription === undefined) return undefined;
  const percentOf = (name: string, millis: number) => (100 * millis) / (scalarOf(spec.resources, name) || 1);
  return {
    cpus: percentOf("cpus", oversubscription.cpuMillis),
    mem: percentOf("mem", oversubscription.memoryMb * 1_000),
  };
}

function gpuProblemOf(state: ClusterState, agent: Agent, count: number): Hardware["gpuProblem"] {
  const condition = gpuConditionOf(state, agent.id);
  if (condition === undefined) return undefined;
  const { reason = "", usableGpus = count } = condition;
  const used = [...usesOf(state, agent)].reduce((sum, each) => sum + scalarOf(each, "gpus") / 1_000, 0);
  return { reason, inUse: Math.min(used, Math.max(0, count - usableGpus)) };
}

/** The agent reports what it had reported, so it keeps its subnet. The network carries no traffic. */
function clusterNetworkOf({ network }: ClusterState, id: AgentId): ClusterNetworkLink | undefined {
  const recorded = network.agents.get(id);
  if (recorded === undefined) return undefined;
  const { problem, address, localNetworks, publicKey = null, encryptionProblem = null } = recorded;
  const encryption = {
    publicKey,
    problem: encryptionProblem,
    applied: network.encryption ?? null,
    unreached: [],
  };
  return { ...fakeClusterNetwork(0), register: () => ({ problem, address, localNetworks, encryption }) };
}
