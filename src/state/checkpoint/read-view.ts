// A consistent read view of the state, for responses that are built over several event-loop ticks while events are
// applied. Small or immutable parts are captured up front. Agents and tasks are copied on write until they have been
// read.
// Read agents first, then tasks, and each only once.
import type { AgentEntry, Client, ClientNumber, Quota } from "../../allocator/model.ts";
import type { AgentId, FrameworkId, RoleName } from "../../kernel/ids.ts";
import type { Event } from "../events.ts";
import type {
  Agent,
  ClusterState,
  Executor,
  Framework,
  InverseOffer,
  Leader,
  Maintenance,
  Offer,
  Task,
} from "../model.ts";
import { pairsOf } from "../pairs.ts";
import type { Policy } from "../policy.ts";
import { BeforeImages, SECTIONS } from "./before-images.ts";
import { copyAgent, copyFramework, entriesOf, executorsOf, itemsOf, keysOf, valuesOf } from "./copy.ts";
import { CopyOnWrite } from "./copy-on-write.ts";
import { preserveTouched } from "./touched.ts";

/** An agent and its allocator entry, as of the view. */
export interface AgentInView {
  /** The live agent object. Use it only as a cache key. */
  readonly key: object;
  readonly agent: Agent;
  /** Valid only until the next agent is requested. */
  readonly entry: AgentEntry | undefined;
}

export class ReadView {
  /** The live Map of agents. Use it only as a cache key. */
  readonly agentsKey: object;
  /** Offers are immutable. */
  readonly offers: readonly Offer[];
  /** Read their Maps only through `tasksOf` and the related methods. */
  readonly frameworks: readonly Framework[];
  readonly completedFrameworks: readonly Framework[];
  /** The framework and role of each allocator client. */
  readonly clients: ReadonlyMap<ClientNumber, Pick<Client, "frameworkId" | "role">>;
  readonly leader: Leader | null;
  readonly policy: Policy;
  readonly weights: ReadonlyMap<RoleName, number>;
  readonly quotas: ReadonlyMap<RoleName, Quota | null>;
  /** Machines in the maintenance schedule. */
  readonly maintenance: Pick<Maintenance, "machines">;
  /** Outstanding inverse offers. */
  readonly inverseOffers: readonly (readonly [AgentId, FrameworkId, InverseOffer])[];
  readonly #state: ClusterState;
  readonly #images = new BeforeImages();
  readonly #cow: CopyOnWrite;

  /** The caller must call `before` for every event until it has finished reading. */
  constructor(state: ClusterState) {
    const { allocator } = state;
    this.#state = state;
    this.#cow = new CopyOnWrite(state, this.#images);
    this.agentsKey = state.agents;
    this.offers = valuesOf(state.offers);
    this.frameworks = valuesOf(state.frameworks).map(copyFramework);
    this.completedFrameworks = valuesOf(state.completedFrameworks).map(copyFramework);
    this.clients = new Map(allocator.clients);
    this.leader = state.leader;
    this.policy = state.policy;
    this.weights = new Map(state.weights);
    this.quotas = new Map(
      keysOf(allocator.quotas).map((role) => [role, allocator.roles.get(role)?.quota ?? null]),
    );
    this.maintenance = { machines: new Map(state.maintenance.machines) };
    this.inverseOffers = [...pairsOf(state.maintenance.inverse)].filter(
      ([, , { offerId }]) => offerId !== null,
    );
    this.#images.enter(SECTIONS.agents);
  }

  before(event: Event): void {
    preserveTouched(this.#cow, event);
  }

  /** Yields agents in registration order. */
  *agents(): Generator<AgentInView, void> {
    const { agents, allocator } = this.#state;
    const entries = new Map<AgentId, AgentEntry>(this.#images.list(allocator.agents, entriesOf));
    for (const agent of this.#images.list(agents, valuesOf)) {
      const entry = entries.get(agent.id);
      yield {
        key: agent,
        agent: copyAgent(this.#images.object(agent)),
        entry: entry === undefined ? undefined : this.#images.object(entry),
      };
    }
    this.skipAgents();
  }

  /** Stops tracking agents. Call it when no more agents will be read. */
  skipAgents(): void {
    this.#images.enter(SECTIONS.tasks);
  }

  /** Returns the live task objects. Pass each to `readTask` to get its value as of the view. */
  tasksOf({ tasks }: Framework): readonly Task[] {
    return this.#images.list(tasks, valuesOf);
  }

  unreachableTasksOf({ unreachableTasks }: Framework): readonly Task[] {
    return this.#images.list(unreachableTasks, valuesOf);
  }

  completedTasksOf({ completedTasks }: Framework): readonly Task[] {
    return this.#images.list(completedTasks, itemsOf);
  }

  executorsOf({ executors }: Framework): readonly Executor[] {
    return this.#images.list(executors, executorsOf);
  }

  /** Marks all tasks of the framework as read. */
  leave({ id }: Framework): void {
    const live = this.#state.frameworks.get(id);
    if (live !== undefined) this.#images.leave(live);
  }

  /** Returns the task as of the view. Call it at most once per task. */
  readTask(task: Task): Task {
    return this.#images.object(task);
  }
}
