// What happens beside the users' requests: crashes, reboots, failovers, maintenance and drains.
import type { AgentId } from "../../../src/kernel/ids.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { Command } from "../../../src/state/commands.ts";
import { machineOf } from "../../../src/state/machines.ts";
import type { DrainConfig } from "../../../src/state/model.ts";
import type { Machine } from "../../../src/testkit/machines/machine.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import { Failovers } from "../../checkers/workloads/failovers.ts";
import { scheduleFaults } from "../../faults/schedule.ts";
import { isExecutor, KUBERNETES_ROLE } from "../kubernetes/options.ts";
import type { Context, Tenants } from "./tenants.ts";

const HOUR_MS = 3_600_000;
const ALWAYS: Incarnation = { name: "operator", alive: true };

/** Whether it happens, its mean interval, and what it does. */
type Incident = readonly [isOn: boolean, everyMs: number, inject: () => void];

export class Incidents {
  readonly counts = new Map<string, number>();
  readonly #context: Context;
  #failovers: Failovers | undefined;
  readonly #tenants: Tenants;
  readonly #random: Random;
  #life: Incarnation = { name: "incidents", alive: false };
  #lost: Machine | undefined;
  #arrays = 0;
  #hasInterrupted = false;

  constructor(context: Context, tenants: Tenants) {
    this.#context = context;
    this.#tenants = tenants;
    this.#random = seededRandom(`${context.options.seed} incidents`);
  }

  start(phase: "faults" | "routine"): void {
    const [{ loop }, random] = [this.#context, this.#random];
    this.#life = { name: "incidents", alive: true };
    if (this.#context.options.has.silentLeader) this.#failovers = new Failovers(this.#context);
    const schedule = { loop, random, life: this.#life, counts: this.counts };
    for (const [name, [isOn, everyMs, inject]] of Object.entries(this.#incidents(phase === "faults")))
      if (isOn)
        scheduleFaults({ ...schedule, everyMs: { [name]: everyMs }, inject: { [name]: inject } }, [name]);
  }

  stop(): void {
    this.#life.alive = false;
  }

  whyUndecided(): string | null {
    return this.#failovers?.whyUndecided() ?? null;
  }

  submit(command: Command): void {
    void this.#context.masters.find(({ master }) => master?.status().ready === true)?.master?.submit(command);
  }

  /** Ends maintenance, and reactivates the agents. It cancels only the drains that would wait for ever. */
  reopenAgents(): void {
    const { maintenance, agents } = this.#context.view.state;
    if (this.#lost?.life === null) this.#lost.start();
    if (maintenance.machines.size > 0) this.submit({ kind: "update-maintenance-schedule", windows: [] });
    for (const { id: agentId, deactivation } of agents.values())
      if (deactivation?.drain?.waits) this.#cancelDrain(agentId);
      else if (deactivation !== undefined && deactivation.drain?.state !== "draining")
        this.submit({ kind: "reactivate-agent", agentId });
  }

  /** Ends the running tasks of jobs, except those of gangs. */
  endJobTasks(exitCode: number): void {
    const { agents, view } = this.#context;
    for (const { runtime } of agents)
      for (const container of runtime.running()) {
        const work = view.workOf(container.taskId);
        if (work?.kind === "job" && !work.gang) runtime.exit(container, exitCode);
      }
  }

  restartServicesBehind(): void {
    for (const machine of this.#tenants.machines) {
      machine.kill();
      machine.oscillator.wallOffsetMs -= 4 * HOUR_MS;
      machine.start();
    }
  }

  #incidents(hasFaults: boolean): Readonly<Record<string, Incident>> {
    const [{ has, pauseMs }, random] = [this.#context.options, this.#random];
    const { teams, machines, apps } = this.#tenants;
    // A restore would continue the backup's drains, and thus kill tasks.
    const mayMove = !(hasFaults && has.restore);
    return {
      "array-started": [
        has.arrays,
        has.atQuota ? 2_000 : 8_000,
        () => this.#arrays++ < 2 && this.#tenants.jobs?.startArray(),
      ],
      "hold-provoked": [has.idleHold && !hasFaults, 1_000, () => this.#tenants.jobs?.provokeIdleHold()],
      "gang-provoked": [has.gangVictim && !hasFaults, 500, () => this.#provokeGangVictim()],
      "team-scaled": [teams.machines.length > 0, pauseMs / 3, () => teams.act()],
      kubectl: [has.kubernetes, pauseMs, () => this.#useKubectl()],
      rebalanced: [has.updates && mayMove, 30_000, () => apps?.rebalance()],
      "container-crashed": [has.crashes, 5_000, () => this.#crashContainer()],
      "old-instance-crashed": [has.rollouts && !hasFaults, 10_000, () => this.#crashOldInstance()],
      "agent-rebooted": [has.reboots && !hasFaults, 25_000, () => this.#reboot()],
      "failed-over": [has.failovers && !hasFaults, 12_000, () => this.#failOver()],
      "leader-disturbed": [has.silentLeader, 4_000, () => this.#failovers?.inject()],
      "maintenance-changed": [has.maintenance && mayMove, 12_000, () => this.#scheduleMaintenance()],
      "drain-changed": [has.drains && mayMove, 12_000, () => this.#drain()],
      "waiting-drain-changed": [has.waitingDrains && mayMove, 8_000, () => this.#changeWaitingDrain()],
      "services-paused": [
        hasFaults,
        30_000,
        () => pick(random, machines).pause(between(random, 1_000, 15_000)),
      ],
      "services-clock-stepped": [has.clockSteps && hasFaults, 2_500, () => this.#stepClock()],
    };
  }

  #provokeGangVictim(): void {
    const { view, options, masters } = this.#context;
    this.#tenants.jobs?.provokeGangVictim();
    if (!options.has.failovers || this.#hasInterrupted || view.situations["a gang is preempted"] === 0)
      return;
    this.#hasInterrupted = true;
    this.#failOver(masters.find(({ master }) => master?.status().ready === true));
  }

  #useKubectl(): void {
    this.#context.view.changes.touch(KUBERNETES_ROLE);
    this.#tenants.kubernetes?.controllers.act();
  }

  #crashContainer(): void {
    const { runtime } = pick(this.#random, this.#context.agents);
    // Most containers belong to arrays, and their crashes matter least.
    const isAny = chance(this.#random, 1 / 3);
    const candidates = runtime.running().filter((each) => isAny || each.behavior.runMs === Infinity);
    if (candidates.length === 0) return;
    const container = pick(this.#random, candidates);
    if (isExecutor(container.spec)) this.#context.view.changes.touch(KUBERNETES_ROLE);
    runtime.exit(container, 1);
  }

  #crashOldInstance(): void {
    const { agents, view } = this.#context;
    const old = agents.flatMap((machine) =>
      machine.runtime.running().flatMap((container) => {
        const work = view.workOf(container.taskId);
        return work && view.healthyVersions.fallbackOf(work)?.work === work ? { machine, container } : [];
      }),
    );
    if (old.length === 0) return;
    const { machine, container } = pick(this.#random, old);
    if (!this.#context.options.has.lostAgent) machine.runtime.exit(container, 1);
    else if (this.#lost === undefined) {
      this.#lost = machine;
      view.changes.touch("reboot");
      view.note("an agent is lost during an update");
      machine.losePower();
    }
  }

  #reboot(): void {
    const machine = pick(this.#random, this.#context.agents);
    this.#context.view.changes.touch("reboot");
    machine.losePower();
    this.#restart(machine, 3_000);
  }

  #pickProcess(): Machine {
    const { masters } = this.#context;
    return pick<Machine>(this.#random, pick(this.#random, [masters, masters, this.#tenants.machines]));
  }

  #failOver(machine: Machine = this.#pickProcess()): void {
    this.#context.view.changes.touch("failover");
    machine.kill();
    this.#restart(machine, 200);
  }

  #restart(machine: Machine, afterMs: number): void {
    this.#context.loop.schedule(afterMs * 1_000, ALWAYS, () => machine.start());
  }

  #scheduleMaintenance(): void {
    const [{ view, options, loop }, random] = [this.#context, this.#random];
    const { spec } = pick(random, [...view.state.agents.values()]);
    // Processes with wrong clocks would disagree about a window that has a start and an end.
    const isTimed = !options.has.clockSteps && !options.has.restore && chance(random, 1 / 2);
    const delayMs = isTimed ? pick(random, [0, 10_000, 2 * HOUR_MS]) : 0;
    const nanos = (ms: number) => BigInt(Math.round(ms)) * 1_000_000n;
    const unavailability = isTimed
      ? { start: nanos(view.state.wall + delayMs), duration: nanos(pick(random, [15_000, HOUR_MS])) }
      : { start: 0n, duration: null };
    const windows = chance(random, 1 / 5) ? [] : [{ machines: [machineOf(spec)], unavailability }];
    this.submit({ kind: "update-maintenance-schedule", windows });
    for (const ms of [0, delayMs]) loop.schedule(ms * 1_000, ALWAYS, () => view.changes.touch("operator"));
  }

  #drain(): void {
    const [{ view }, random] = [this.#context, this.#random];
    const { id: agentId, deactivation } = pick(random, [...view.state.agents.values()]);
    const config = { maxGraceNanos: pick(random, [0n, 10_000_000_000n, 20_000_000_000n]), markGone: false };
    view.changes.touch("operator");
    if (deactivation !== undefined) this.submit({ kind: "reactivate-agent", agentId });
    else
      this.submit(
        chance(random, 1 / 3)
          ? { kind: "deactivate-agent", agentId }
          : { kind: "drain-agent", agentId, config },
      );
  }

  /** One such drain at a time, of an agent that runs an instance. */
  #changeWaitingDrain(): void {
    const [{ view }, random] = [this.#context, this.#random];
    const agent = [...view.state.agents.values()].find(
      ({ deactivation }) => deactivation?.drain?.maxGraceNanos === null,
    );
    const instances = view.tasks().filter(({ work }) => work?.kind === "app");
    // The move must stay due until its deadline.
    if (view.options.has.atQuota && agent?.deactivation?.drain?.state === "draining") return;
    if (agent === undefined) {
      if (instances.length > 0) this.#drainWithoutDeadline(pick(random, instances).agentId, { waits: true });
    } else if (agent.deactivation?.drain?.state !== "draining" || chance(random, 1 / 5))
      this.#cancelDrain(agent.id);
    else if (chance(random, 1 / 4)) this.#drainWithoutDeadline(agent.id, { isForced: true });
  }

  #drainWithoutDeadline(agentId: AgentId, mode: Pick<DrainConfig, "waits" | "isForced">): void {
    this.#context.view.changes.touch("operator");
    this.submit({ kind: "drain-agent", agentId, config: { maxGraceNanos: null, markGone: false, ...mode } });
  }

  #cancelDrain(agentId: AgentId): void {
    this.submit({ kind: "reactivate-agent", agentId, cancelsDrain: true });
  }

  /** The clock stays wrong after healing. A schedule repeats occurrences only after a step of more than a day. */
  #stepClock(): void {
    const { name, oscillator } = pick(this.#random, this.#tenants.machines);
    oscillator.wallOffsetMs = pick(this.#random, [-HOUR_MS, -20_000, 0, 2 * HOUR_MS]);
    this.#context.trace.line(name, `the clock is off by ${oscillator.wallOffsetMs} ms`);
  }
}
