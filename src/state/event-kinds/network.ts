// Events of the cluster network. Most have no effects: the leader's network feed derives the agents' tables from the
// state.

import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import type { EventOf } from "../events.ts";
import { findTask } from "../lookups.ts";
import { encryptionEffects } from "../network/encryption.ts";
import {
  agentNetworkChanged,
  backendsDeclared,
  networkCreated,
  networkDeleted,
  networkRangesSet,
  taskNetworkAttached,
  taskNetworksChanged,
  virtualAddressAssigned,
  virtualAddressesReleased,
  virtualAddressesRenewed,
} from "../network/evolve.ts";
import { fenceRaised, fencesLifted } from "../network/fences.ts";
import { virtualAddressNames } from "../network/model.ts";
import { preserveAgent } from "./agents.ts";
import type { EventKinds } from "./event-kind.ts";

const COMMON = { since: 8, preserve: (cow: CopyOnWrite) => cow.network() };

export const NETWORK_EVENTS = {
  NetworkRangesSet: {
    ...COMMON,
    evolve: networkRangesSet,
    text: ({ ranges }) =>
      ranges === null ? "off" : `containers ${ranges.range}, virtual addresses ${ranges.virtualRange}`,
  },
  AgentNetworkChanged: {
    ...COMMON,
    evolve: agentNetworkChanged,
    preserve: (cow, { agent }) => {
      cow.network();
      preserveAgent(cow, agent.id);
      cow.allocator.filtersOnAgent(agent.id);
    },
    text: ({ agent: { id, subnet, address, problem } }) =>
      `${id}: ${subnet} via ${address}${problem === null ? "" : `: ${problem}`}`,
  },
  NetworkEncryptionChanged: {
    ...COMMON,
    since: 11,
    evolve: ({ network }, { encryption }) => {
      network.encryption = encryption;
    },
    effects: (_, state) => encryptionEffects(state),
    text: ({ encryption: { stage, target, revision, keyRevision } }) =>
      revision === keyRevision ? "new keys" : stage === target ? stage : `turning ${target}, stage ${stage}`,
    subjects: ({ encryption }) => [encryption.target],
  },
  NetworkCreated: {
    ...COMMON,
    evolve: networkCreated,
    text: (e) => `${e.name}${ownerText(e.owner)}`,
    subjects: ({ name }) => [name],
  },
  NetworkDeleted: { ...COMMON, evolve: networkDeleted, text: (e) => e.name, subjects: ({ name }) => [name] },
  VirtualAddressAssigned: {
    ...COMMON,
    evolve: virtualAddressAssigned,
    text: (e) => `${e.address} to ${e.name}${ownerText(e.owner)}`,
  },
  BackendsDeclared: {
    ...COMMON,
    since: 9,
    evolve: backendsDeclared,
    text: ({ name, ports }) =>
      `${name}: ${ports.map((each) => `${each.port}/${each.protocol} (${each.backends.length})`).join(", ") || "none"}`,
  },
  VirtualAddressesRenewed: { ...COMMON, evolve: virtualAddressesRenewed, text: (e) => e.names.join(", ") },
  VirtualAddressesReleased: {
    ...COMMON,
    evolve: virtualAddressesReleased,
    text: (e) => e.names.join(", "),
    subjects: ({ names }) => names,
  },
  FenceRaised: {
    ...COMMON,
    since: 12,
    evolve: fenceRaised,
    text: ({ agentId, task }) =>
      `${task === undefined ? "all tasks" : `${task.taskId} of ${task.frameworkId}`} on ${agentId}`,
  },
  FencesLifted: { ...COMMON, since: 12, evolve: fencesLifted, text: (e) => e.ids.join(", ") },
  TaskNetworkAttached: {
    ...COMMON,
    evolve: taskNetworkAttached,
    preserve: preserveTask,
    text: attachedText,
  },
  TaskNetworksChanged: {
    ...COMMON,
    since: 10,
    evolve: taskNetworksChanged,
    preserve: preserveTask,
    text: ({ frameworkId, taskId, networks }) =>
      `${taskId} of ${frameworkId}: member of ${networks.map(({ name }) => name).join(", ") || "no network"}`,
  },
} satisfies Partial<EventKinds>;

function preserveTask(
  cow: CopyOnWrite,
  { frameworkId, taskId }: EventOf<"TaskNetworkAttached" | "TaskNetworksChanged">,
): void {
  const framework = cow.state.frameworks.get(frameworkId);
  const task = findTask(cow.state, frameworkId, taskId);
  if (framework !== undefined && task !== undefined) cow.task(framework, task);
}

function ownerText(owner: string): string {
  return owner === "" ? "" : `, owned by ${owner}`;
}

function attachedText({ frameworkId, taskId, network }: EventOf<"TaskNetworkAttached">): string {
  const parts = [
    ...network.networks.map(({ name }) => `member of ${name}`),
    ...virtualAddressNames(network).map((name) => `backend of ${name}`),
  ];
  return `${taskId} of ${frameworkId}: ${parts.join(", ")}`;
}
