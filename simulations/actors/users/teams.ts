// The users of SDK frameworks, which scale their groups of tasks. Together they want more than the cluster has.
import { between, chance, pick } from "../../../src/kernel/random.ts";
import type { ClusterEnvironment } from "../../../src/testkit/machines/machine.ts";
import { TeamMachine } from "../../processes/team-machine.ts";
import { type TaskGroupSpec, Team } from "../team.ts";
import { objectOf, type Waiting, type Work } from "./objects.ts";
import type { UserOptions } from "./user.ts";

/** Its framework states no demand. */
export const SILENT_ROLE = "ads";
const GREEDY_ROLE = "batch";
const GREEDY_CPUS = 24;
/** Frequent REVIVE calls would take most of the CPU time. */
const SYNC_MS = 12_000;

interface Group {
  readonly machine: TeamMachine;
  readonly spec: TaskGroupSpec;
  readonly work: Work;
}

export class TeamsUser {
  readonly machines: readonly TeamMachine[];
  readonly #options: UserOptions;
  readonly #groups: readonly Group[];

  constructor(options: UserOptions, environment: ClusterEnvironment) {
    const { has, view } = options;
    const roles = [...(has.teams ? [GREEDY_ROLE, "search"] : []), ...(has.silentTeam ? [SILENT_ROLE] : [])];
    this.#options = options;
    this.machines = roles.map((role) => {
      const specs = [1, 2].map((number) => this.#drawGroup(role + number));
      return new TeamMachine(new Team(role, specs, role === SILENT_ROLE, SYNC_MS), environment);
    });
    this.#groups = this.machines.flatMap((machine) =>
      machine.team.groups.map((spec) => {
        const work = view.define({
          ...objectOf("group", machine.team.role, spec.name),
          ...spec,
          release: 0,
          mem: 32,
        });
        return { machine, spec, work };
      }),
    );
  }

  waiting(): readonly Waiting[] {
    return this.#groups
      .filter(({ machine, spec }) => machine.team.waiting(spec) > 0)
      .map(({ work }) => ({ work, together: 1 }));
  }

  act(): void {
    const { random } = this.#options;
    const group = pick(random, this.#groups);
    const isGreedy = chance(random, group.work.role === GREEDY_ROLE ? 4 / 5 : 1 / 5);
    this.#scale(group, isGreedy ? GREEDY_CPUS / group.spec.cpus : pick(random, [0, between(random, 1, 4)]));
  }

  removeAll(): void {
    for (const group of this.#groups) this.#scale(group, 0);
  }

  #scale({ machine: { team, life }, spec, work }: Group, count: number): void {
    const { loop, view, trace } = this.#options;
    if (life === null) return;
    loop.schedule(0, life, () => {
      trace.line("user", `scales ${spec.name} to ${count}`, () => spec);
      view.changes.settled(work, { work, count });
      team.scale(spec, count);
    });
  }

  #drawGroup(name: string): TaskGroupSpec {
    const { random } = this.#options;
    return {
      name,
      cpus: pick(random, [1, 1, 2, 3]),
      priority: pick(random, [0, 0, 1, 2]),
      minHealthy: pick(random, [0, 0, 0, 1, 2]),
      termMs: pick(random, [0, 500, -1]),
    };
  }
}
