// Replays the agents: they join, leave, reboot and drain at their recorded times. The question may add or remove some.
import { numberToIpv4 } from "../../kernel/cidr.ts";
import { type AgentId, asId } from "../../kernel/ids.ts";
import type { Event, EventOf } from "../../state/events.ts";
import type { QuickAgent } from "../../testkit/quick/agent.ts";
import { type Fleet, networkReportOf } from "../../testkit/quick/fleet.ts";
import { AGENT_RECONNECT_MS } from "../../testkit/quick/limits.ts";
import type { AgentChanges } from "../agent-changes.ts";
import { REACTIVATION_RETRY_MS } from "../limits.ts";
import { noteRefusal, type Replay } from "./context.ts";

/** 198.18.0.0/15 is reserved for benchmarks (RFC 2544). The network admits only one agent per address. */
const FIRST_COPY_ADDRESS = 0xc6_12_00_01;

export class ReplayedMachines {
  readonly #replay: Replay;
  readonly #fleet: Fleet;
  readonly #changes: AgentChanges;
  readonly #copies = new Map<string, QuickAgent>();

  constructor(replay: Replay, fleet: Fleet, changes: AgentChanges) {
    this.#replay = replay;
    this.#fleet = fleet;
    this.#changes = changes;
    for (const agent of [...fleet.agents.values()]) this.#copy(agent);
    for (const agentId of changes.removed.keys()) replay.cluster.submit({ kind: "mark-agent-gone", agentId });
  }

  replay(event: Event): void {
    if (event.kind === "LeaderElected")
      for (const copy of this.#copies.values())
        this.#replay.cluster.clock.after(AGENT_RECONNECT_MS, () => copy.reconnect());
    else if (event.kind === "AgentRegistered") {
      const agent = this.#fleet.add(event.agentId, event.spec);
      if (!this.#changes.removed.has(agent.id)) noteRefusal(this.#replay, agent.register());
      this.#copy(agent);
    } else if (event.kind === "AgentNetworkChanged") this.#setNetwork(event);
    else if ("agentId" in event && event.agentId !== null && !this.#changes.removed.has(event.agentId)) {
      const agent = this.#fleet.agents.get(event.agentId);
      if (agent !== undefined) this.#replayOn(agent, event);
    }
  }

  endTasks(agentId: AgentId, cause: "shutdown" | "reboot" | "eviction"): void {
    const agent = this.#fleet.agents.get(agentId);
    if (cause === "reboot") agent?.loseOlderTasks({ state: "TASK_GONE" });
    else if (cause === "eviction") agent?.evictYoungest();
    else agent?.kill(() => true, { state: "TASK_KILLED", reason: "REASON_AGENT_DRAINING" });
  }

  #replayOn(agent: QuickAgent, event: Event): void {
    const { cluster } = this.#replay;
    const agentId = agent.id;
    if (event.kind === "OversubscriptionChanged") this.#copyGate(agentId);
    if (event.kind === "AgentReregistered") agent.spec = event.spec;
    if (event.kind === "AgentReregistered" || event.kind === "AgentResumed") this.#reregister(agent);
    else if (event.kind === "AgentDisconnected") agent.disconnect();
    else if (event.kind === "AgentUnreachable") this.#timeOut(agentId);
    else if (event.kind === "AgentRemoved") this.#remove(event);
    else if (event.kind === "AgentDeactivated") cluster.submit({ kind: "deactivate-agent", agentId });
    else if (event.kind === "AgentReactivated" && event.cancelsDrain)
      cluster.submit({ kind: "reactivate-agent", agentId, cancelsDrain: true });
    else if (event.kind === "AgentReactivated") this.#reactivate(agentId);
    else if (event.kind === "AgentDrainStarted")
      noteRefusal(
        this.#replay,
        cluster.submit({ kind: "drain-agent", agentId, config: event.config, ignoresSchedule: true }),
      );
    else if (event.kind === "ExecutorExited") agent.endIdleExecutor(event.frameworkId, event.executorId);
  }

  /** An agent that has shrunk may be too small for the replay's tasks. Its operator would have stopped them. */
  #reregister(agent: QuickAgent): void {
    if (agent.register().kind === "accepted") return;
    agent.forget(() => true);
    noteRefusal(this.#replay, agent.register());
  }

  /** The log has the result of the masters' timeout and rate limit, but not those settings. */
  #timeOut(agentId: AgentId): void {
    const { cluster } = this.#replay;
    if (cluster.state.agents.get(agentId)?.connection.kind === "disconnected")
      cluster.apply([{ kind: "AgentDisconnected", agentId, connectionId: "", deadline: cluster.now }]);
  }

  /** Maintenance, an expiry and the end of a drain remove an agent by themselves. */
  #remove({ agentId, cause }: EventOf<"AgentRemoved">): void {
    const { cluster } = this.#replay;
    const agent = cluster.state.agents.get(agentId);
    const isDraining = agent?.deactivation?.drain?.markGone === true && agent.connection.kind === "connected";
    if (cause === "unregistered") cluster.submit({ kind: "unregister-agent", agentId });
    else if (cause === "gone" && !isDraining) cluster.submit({ kind: "mark-agent-gone", agentId });
  }

  #reactivate(agentId: AgentId): void {
    const { cluster } = this.#replay;
    if (cluster.state.draining.has(agentId))
      cluster.clock.after(REACTIVATION_RETRY_MS, () => this.#reactivate(agentId));
    else cluster.submit({ kind: "reactivate-agent", agentId });
  }

  #setNetwork({ agent: recorded }: EventOf<"AgentNetworkChanged">): void {
    const agent = this.#fleet.agents.get(recorded.id);
    if (agent === undefined) return;
    agent.network = networkReportOf(recorded);
    this.#replay.cluster.submit({ kind: "report-network", agentId: agent.id, report: agent.network });
    this.#copy(agent);
  }

  /** A copy joins with its original, and joins the network with it, but has none of its failures. */
  #copy({ id, spec, network }: QuickAgent): void {
    for (const [at, { hostname, originals }] of this.#changes.added.entries()) {
      const known = this.#copies.get(hostname);
      if (!originals.includes(id) || known?.network?.problem === null) continue;
      const ip = numberToIpv4(FIRST_COPY_ADDRESS + at);
      const names = {
        hostname,
        ip,
        wire: { ...spec.wire, hostname },
        ...(spec.facts && { facts: { ...spec.facts, hostname } }),
      };
      const copy = known ?? this.#fleet.add(asId(hostname), { ...spec, ...names });
      this.#copies.set(hostname, copy);
      copy.network = network && { ...network, address: ip };
      noteRefusal(this.#replay, copy.register());
    }
    this.#copyGate(id);
  }

  /** A copy offers revocable resources whenever its original does. */
  #copyGate(id: AgentId): void {
    const { cluster, unknowns } = this.#replay;
    const { oversubscription, spec } = cluster.state.agents.get(id) ?? {};
    if (oversubscription && spec) unknowns.add("oversubscription", spec.hostname);
    for (const { hostname, originals } of this.#changes.added)
      if (originals.includes(id))
        cluster.submit({
          kind: "report-oversubscription",
          agentId: asId(hostname),
          ...(oversubscription && { oversubscription }),
        });
  }
}
