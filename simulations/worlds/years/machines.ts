// Two agents stay for good. The third is replaced every month: it is drained, or it disappears without notice.
import { assertDefined } from "../../../src/kernel/assert.ts";
import { type AgentId, asId } from "../../../src/kernel/ids.ts";
import { UNREACHABLE_AGENT_MS_MAX } from "../../../src/state/limits.ts";
import type { AgentMachine } from "../../../src/testkit/machines/agent-machine.ts";
import { DAY_MS, MONTH_DAYS } from "./calendar.ts";
import type { Site } from "./site.ts";

export const STORAGE_MACHINE = "a1";
export const STEADY_MACHINE = "a2";
const AGENTS = 3;

export function machinesFor(days: number): number {
  return AGENTS + Math.ceil(days / MONTH_DAYS);
}

export class Machines {
  readonly #site: Site;
  /** By agent id: the last day on which the master may report its absence. */
  readonly #missed = new Map<string, number>();
  #replaced = 0;

  constructor(site: Site) {
    this.#site = site;
  }

  named(name: string): AgentMachine {
    return assertDefined(
      this.#site.world.agents.find((each) => each.name === name),
      name,
    );
  }

  start(): void {
    const { builtIns, masters, agents } = this.#site.world;
    builtIns.start();
    // A standby would only cost CPU time.
    builtIns.machines[1]?.kill();
    for (const machine of [...masters, ...agents.slice(0, AGENTS)]) machine.start();
  }

  isMissed(agentId: string): boolean {
    return this.#site.day <= (this.#missed.get(agentId) ?? -1);
  }

  async work(): Promise<void> {
    if (this.#site.day < (this.#replaced + 0.8) * MONTH_DAYS) return;
    await this.#replace(
      this.named(`a${AGENTS + this.#replaced}`),
      this.named(`a${AGENTS + ++this.#replaced}`),
    );
  }

  async powerOff(machine: AgentMachine, missedDays: number): Promise<void> {
    const { world, day } = this.#site;
    const id = idOf(machine);
    this.#missed.set(id, day + missedDays);
    machine.losePower();
    await this.#site.until(
      `${machine.name} is unreachable`,
      () => world.state().agents.get(id)?.connection.kind === "unreachable",
    );
  }

  async powerOn(machine: AgentMachine): Promise<void> {
    machine.start();
    await this.#site.until(`${machine.name} has registered`, () => this.#site.world.isReady());
  }

  async #replace(old: AgentMachine, next: AgentMachine): Promise<void> {
    await this.powerOn(next);
    if (this.#replaced % 2 === 0) await this.#drain(old);
    else await this.powerOff(old, UNREACHABLE_AGENT_MS_MAX / DAY_MS);
    this.#site.count("a machine is replaced");
  }

  async #drain(machine: AgentMachine): Promise<void> {
    const [site, agentId] = [this.#site, idOf(machine)];
    await site.submit({
      kind: "drain-agent",
      agentId,
      config: { maxGraceNanos: null, markGone: true, waits: true },
    });
    await site.until(`${machine.name} is drained`, () => !site.world.state().agents.has(agentId));
    // Otherwise the agent, which has exited, would be restarted.
    machine.outages += 1;
    machine.losePower();
  }
}

function idOf({ agent }: AgentMachine): AgentId {
  return asId(agent?.status().agentId ?? "");
}
