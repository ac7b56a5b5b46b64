// Builds GET_STATE and its parts as byte chunks, in JSON or protobuf.
import { COMPOSERS, type Composer, type Pieces } from "../../contract/composed.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { FieldDescriptor, MessageDescriptor } from "../../contract/schema.ts";
import type { MasterResponseGetState } from "../../contract/types.ts";
import { present } from "../../kernel/assert.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { Moment } from "../../state/checkpoint/moment.ts";
import { plannedFor } from "../../state/machines.ts";
import type { Executor, Framework, Offer, Task } from "../../state/model.ts";
import { inverseOfferToWire } from "../convert/offers.ts";
import type { Format } from "../http/formats.ts";
import { agentView, executorView, frameworkView, offerView, taskView } from "../operator/views.ts";
import type { Steps } from "./answers.ts";
import { agentKind, type ClusterUsage, clusterUsage, isReachable, taskKind } from "./cluster-usage.ts";
import { KeptPages, type ListKind } from "./pages.ts";

const { MasterResponseGetTasks, MasterResponseGetFrameworks, MasterResponseGetFrameworksFramework } =
  messageTypes;
const FIELDS = {
  tasks: fieldOf(MasterResponseGetTasks, "tasks"),
  unreachable: fieldOf(MasterResponseGetTasks, "unreachable_tasks"),
  completed: fieldOf(MasterResponseGetTasks, "completed_tasks"),
  executors: fieldOf(messageTypes.MasterResponseGetExecutors, "executors"),
  frameworks: fieldOf(MasterResponseGetFrameworks, "frameworks"),
  completedFrameworks: fieldOf(MasterResponseGetFrameworks, "completed_frameworks"),
  offers: fieldOf(MasterResponseGetFrameworksFramework, "offers"),
  agents: fieldOf(messageTypes.MasterResponseGetAgents, "agents"),
};

export class OperatorLists {
  readonly composer: Composer;
  readonly #kept = new KeptPages();

  constructor(format: Format) {
    this.composer = COMPOSERS[format];
  }

  /** Clears the page cache. */
  forget(): void {
    this.#kept.forget();
  }

  *state(moment: Moment): Steps<Pieces> {
    const cluster = yield* clusterUsage(moment);
    const get_agents = yield* this.#agents(moment, cluster);
    const get_frameworks = yield* this.#frameworks(moment, cluster);
    const get_executors = yield* this.executors(moment);
    const get_tasks = yield* this.tasks(moment);
    const parts = { get_tasks, get_executors, get_frameworks, get_agents };
    return this.composer.message<MasterResponseGetState>(messageTypes.MasterResponseGetState, {}, parts);
  }

  *agents(moment: Moment): Steps<Pieces> {
    return yield* this.#agents(moment, yield* clusterUsage(moment));
  }

  *frameworks(moment: Moment): Steps<Pieces> {
    return yield* this.#frameworks(moment, yield* clusterUsage(moment));
  }

  *executors(moment: Moment): Steps<Pieces> {
    moment.skipAgents();
    const pieces: Uint8Array[] = [];
    for (const framework of moment.frameworks) {
      const kind = this.#kind(FIELDS.executors, (each: Executor) => executorView(each, framework.id));
      const own = yield* this.#kept.of(framework.executors, moment.executorsOf(framework), kind);
      pushAll(pieces, own);
    }
    return this.composer.message(messageTypes.MasterResponseGetExecutors, {}, { executors: pieces });
  }

  *tasks(moment: Moment): Steps<Pieces> {
    moment.skipAgents();
    const tasks: Uint8Array[] = [];
    const unreachable: Uint8Array[] = [];
    const completed: Uint8Array[] = [];
    const add = (to: Uint8Array[], field: FieldDescriptor, list: object, all: readonly Task[]) =>
      this.#addTasks(moment, to, field, list, all);
    for (const framework of moment.frameworks) {
      yield* add(tasks, FIELDS.tasks, framework.tasks, moment.tasksOf(framework));
      yield* add(
        unreachable,
        FIELDS.unreachable,
        framework.unreachableTasks,
        moment.unreachableTasksOf(framework),
      );
      yield* add(completed, FIELDS.completed, framework.completedTasks, moment.completedTasksOf(framework));
      moment.leave(framework);
    }
    for (const framework of moment.completedFrameworks) {
      yield* add(completed, FIELDS.completed, framework.completedTasks, moment.completedTasksOf(framework));
    }
    const parts = { tasks, unreachable_tasks: unreachable, completed_tasks: completed };
    return this.composer.message(MasterResponseGetTasks, {}, parts);
  }

  *#addTasks(
    moment: Moment,
    to: Uint8Array[],
    field: FieldDescriptor,
    list: object,
    tasks: readonly Task[],
  ): Steps<void> {
    const kind = taskKind(moment, (task) => this.composer.item(field, taskView(task)));
    for (const piece of yield* this.#kept.of(list, tasks, kind)) to.push(piece);
  }

  *#agents(moment: Moment, { agents }: ClusterUsage): Steps<Pieces> {
    const kind = agentKind(({ agent, usage }) => this.composer.item(FIELDS.agents, agentView(agent, usage)));
    const reachable = agents.filter(({ agent }) => isReachable(agent));
    const pieces = yield* this.#kept.of(moment.agentsKey, reachable, kind);
    return this.composer.message(messageTypes.MasterResponseGetAgents, {}, { agents: pieces });
  }

  *#frameworks(moment: Moment, cluster: ClusterUsage): Steps<Pieces> {
    const frameworks: Uint8Array[] = [];
    const completed: Uint8Array[] = [];
    for (const each of moment.frameworks) {
      const whole = yield* this.#framework(moment, cluster, each);
      pushAll(frameworks, this.composer.listed(FIELDS.frameworks, whole));
    }
    for (const each of moment.completedFrameworks) {
      const whole = yield* this.#framework(moment, cluster, each);
      pushAll(completed, this.composer.listed(FIELDS.completedFrameworks, whole));
    }
    const parts = { frameworks, completed_frameworks: completed };
    return this.composer.message(MasterResponseGetFrameworks, {}, parts);
  }

  *#framework(moment: Moment, cluster: ClusterUsage, framework: Framework): Steps<Pieces> {
    const { specs, usage, inverseOffers } = cluster;
    const capabilities = framework.spec.capabilities;
    const kind: ListKind<Offer, Offer> = {
      key: (offer) => offer,
      read: (offer) => offer,
      basis: ({ agentId }) => {
        const spec = specs.get(agentId);
        return [spec, capabilities, spec && plannedFor(moment, spec)?.unavailability];
      },
      encode: (offer) => {
        const agent = present(specs.get(offer.agentId), "agent of an offer", { agentId: offer.agentId });
        const unavailability = plannedFor(moment, agent)?.unavailability ?? null;
        return this.composer.item(FIELDS.offers, offerView(offer, agent, capabilities, unavailability));
      },
    };
    const offers = yield* this.#kept.of(framework.offers, cluster.offers.get(framework.id) ?? [], kind);
    const inverse = (inverseOffers.get(framework.id) ?? []).flatMap(([agentId, { offerId }]) => {
      const agent = specs.get(agentId);
      const unavailability = agent === undefined ? undefined : plannedFor(moment, agent)?.unavailability;
      if (agent === undefined || offerId === null || unavailability === undefined) return [];
      return [inverseOfferToWire({ offerId, frameworkId: framework.id, agentId, agent, unavailability })];
    });
    yield;
    const view = frameworkView(framework, inverse, usage.of(framework.id));
    return this.composer.message(MasterResponseGetFrameworksFramework, view, { offers });
  }

  /** Describes a list of immutable items. */
  #kind<Item extends object>(field: FieldDescriptor, view: (item: Item) => unknown): ListKind<Item, Item> {
    return {
      key: (item) => item,
      read: (item) => item,
      basis: () => [],
      encode: (item) => this.composer.item(field, view(item)),
    };
  }
}

function fieldOf(type: MessageDescriptor, name: string): FieldDescriptor {
  return present(type.byName.get(name), "field of a message", { name });
}
