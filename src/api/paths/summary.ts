// GET /state-summary: agents and frameworks with task counts by state instead of tasks. Dashboards poll it every few
// seconds.
import type { Pieces } from "../../contract/composed.ts";
import type { AgentId, FrameworkId } from "../../kernel/ids.ts";
import type { Moment } from "../../state/checkpoint/moment.ts";
import type { Framework, Task } from "../../state/model.ts";
import type { Steps } from "../answers/answers.ts";
import { type AgentInUse, agentKind, clusterUsage, isReachable } from "../answers/cluster-usage.ts";
import { KeptPages, type ListKind } from "../answers/pages.ts";
import { agentOf, frameworkSummary } from "./shown.ts";
import { item, objectWith } from "./state.ts";

/** The task states that are counted, in Mesos' order. */
const COUNTED = [
  "TASK_STAGING",
  "TASK_STARTING",
  "TASK_RUNNING",
  "TASK_KILLING",
  "TASK_FINISHED",
  "TASK_KILLED",
  "TASK_FAILED",
  "TASK_LOST",
  "TASK_ERROR",
  "TASK_UNREACHABLE",
] as const;

type Counts = Readonly<Record<string, number>>;

/**
 * The task counts of one agent or framework, and the ids of the frameworks or agents that those tasks also belong to.
 */
class Tally<PartnerId extends string> {
  readonly #counts = new Map<string, number>(COUNTED.map((state) => [state, 0]));
  readonly partners = new Set<PartnerId>();

  add(state: string, partner: PartnerId): void {
    const before = this.#counts.get(state);
    if (before !== undefined) this.#counts.set(state, before + 1);
    this.partners.add(partner);
  }

  counts(): Counts {
    return Object.fromEntries(this.#counts);
  }
}

interface CountedAgent {
  readonly inUse: AgentInUse;
  readonly tally: Tally<FrameworkId>;
}

export class StateSummary {
  readonly #kept = new KeptPages();

  /** Clears the page cache. */
  forget(): void {
    this.#kept.forget();
  }

  /** @param hostname the hostname of the responding master */
  *of(moment: Moment, hostname: string): Steps<Pieces> {
    const { agents, usage } = yield* clusterUsage(moment);
    const tallies = new Map<AgentId, Tally<FrameworkId>>();
    const frameworks: object[] = [];
    for (const framework of moment.frameworks) {
      const own = new Tally<AgentId>();
      for (const task of tasksOf(moment, framework)) {
        const { state, agentId } = moment.taskThen(task);
        own.add(state, agentId);
        tallyOf(tallies, agentId).add(state, framework.id);
        yield;
      }
      moment.leave(framework);
      const summary = frameworkSummary(framework, usage.of(framework.id));
      frameworks.push({ ...summary, ...own.counts(), slave_ids: [...own.partners] });
    }
    const counted = agents
      .filter(({ agent }) => isReachable(agent))
      .map((inUse) => ({ inUse, tally: tallyOf(tallies, inUse.agent.id) }));
    const slaves = yield* this.#kept.of(moment.agentsKey, counted, AGENTS);
    return objectWith({ hostname, slaves: [], frameworks }, { slaves });
  }
}

function* tasksOf(moment: Moment, framework: Framework): Generator<Task, void> {
  yield* moment.tasksOf(framework);
  yield* moment.unreachableTasksOf(framework);
  yield* moment.completedTasksOf(framework);
}

function tallyOf(tallies: Map<AgentId, Tally<FrameworkId>>, id: AgentId): Tally<FrameworkId> {
  const known = tallies.get(id);
  if (known !== undefined) return known;
  const created = new Tally<FrameworkId>();
  tallies.set(id, created);
  return created;
}

const IN_USE = agentKind(() => "");

const AGENTS: ListKind<CountedAgent, CountedAgent> = {
  key: ({ inUse }) => inUse.key,
  read: (agent) => agent,
  basis: ({ inUse, tally }) => [...Object.values(tally.counts()), ...tally.partners, ...IN_USE.basis(inUse)],
  encode: ({ inUse, tally }) =>
    item({
      ...agentOf(inUse.agent, inUse.usage),
      ...tally.counts(),
      framework_ids: [...tally.partners],
    }),
};
