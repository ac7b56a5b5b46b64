// Makes a recorded state fit for simulated machines: it needs no store key or certificate, and leads to no real host.
import type { AgentInfo } from "../../contract/types.ts";
import { LEASE_KEY } from "../../frameworks/runtime/lease.ts";
import { SERVICES_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import { asMillis } from "../../kernel/ids.ts";
import { findBuiltInStore } from "../../state/built-in/principal.ts";
import { evolve } from "../../state/evolve.ts";
import { machineKey, machineOf } from "../../state/machines.ts";
import type { Agent, ClusterState, Framework, MachineId } from "../../state/model.ts";
import { type Store, setEntry } from "../../state/stores.ts";
import { AGENT_IP, CLOSED_PORT } from "../machines/ports.ts";
import { makeReadable, SECRET_PLACEHOLDER } from "./recorded-messages.ts";

/**
 * Changes the state in place. Ids, principals and the policy stay as recorded. The first leader raises an old log format.
 * @param idleMs the time from the state's last entry to the moment of the fork
 */
export function prepareState(state: ClusterState, idleMs: number): void {
  const [time, wall] = [asMillis(state.time + idleMs), asMillis(state.wall + idleMs)];
  // Only an event advances the clocks and the accounting together.
  evolve(state, { kind: "PolicyChanged", changes: {} }, time, wall);
  releaseLease(state);
  for (const store of state.stores.all.values()) replaceCiphertext(store);
  readdressMaintenance(state);
  for (const agent of state.agents.values()) readdressAgent(agent);
  for (const framework of [...state.frameworks.values(), ...state.completedFrameworks.values()])
    prepareFramework(framework);
  delete state.backupRepository;
  delete state.logForwarding;
  state.digests = [];
}

/** A services process would probe the holder's address. */
function releaseLease(state: ClusterState): void {
  const found = findBuiltInStore(state, SERVICES_FRAMEWORK);
  if (found === undefined) return;
  const store = { owner: found.owner, name: found.name };
  evolve(state, { kind: "StoreChanged", store, put: [], deleted: [LEASE_KEY] }, state.time, state.wall);
}

/** Simulated masters keep secrets in plain text. A record that was encrypted for a password in it has a redacted form. */
function replaceCiphertext(store: Store): void {
  for (const entry of store.entries.values()) {
    if (entry.secret === true) setEntry(store, { ...entry, value: entry.redacted ?? SECRET_PLACEHOLDER });
  }
}

/** The schedule finds its agents by hostname and address. */
function readdressMaintenance({ agents, maintenance }: ClusterState): void {
  const ofAgents = new Set([...agents.values()].map(({ spec }) => machineKey(machineOf(spec))));
  const moved = (id: MachineId) => (ofAgents.has(machineKey(id)) ? { ...id, ip: AGENT_IP } : id);
  const machines = [...maintenance.machines.values()].map((each) => ({ ...each, id: moved(each.id) }));
  maintenance.machines = new Map(machines.map((each) => [machineKey(each.id), each]));
  maintenance.windows = maintenance.windows.map((each) => ({ ...each, machines: each.machines.map(moved) }));
}

/** The masters' proxy and the CLI dial this address, even that of an agent that is down. */
function readdressAgent(agent: Agent): void {
  const wire = { ...agent.spec.wire, port: CLOSED_PORT } satisfies Partial<AgentInfo>;
  agent.spec = { ...agent.spec, ip: AGENT_IP, port: CLOSED_PORT, wire };
  delete agent.holder;
}

function prepareFramework(framework: Framework): void {
  const { spec, tasks, unreachableTasks, completedTasks } = framework;
  const { webui_url: _url, hostname: _hostname, ...wire } = spec.wire;
  framework.spec = { ...spec, wire };
  for (const task of [...tasks.values(), ...unreachableTasks.values(), ...completedTasks]) makeReadable(task);
}
