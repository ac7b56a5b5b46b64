// Builds GET_STATE and its parts as byte chunks, in JSON or protobuf.
import { type Chunks, COMPOSERS, type Composer } from "../../contract/codec/composer.ts";
import type { FieldDescriptor, MessageDescriptor } from "../../contract/codec/schema.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { MasterResponseGetState } from "../../contract/types.ts";
import { assertDefined } from "../../kernel/assert.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { ReadView } from "../../state/checkpoint/read-view.ts";
import { findMaintenance } from "../../state/machines.ts";
import type { Executor, Framework, Offer, Task } from "../../state/model.ts";
import { inverseOfferToWire } from "../convert/offers.ts";
import type { Format } from "../http/formats.ts";
import { agentView, executorView, frameworkView, offerView, taskView } from "../operator/views.ts";
import type { Steps } from "./build-queue.ts";
import {
  agentListKind,
  type ClusterUsage,
  clusterUsage,
  isReachable,
  taskListKind,
} from "./cluster-usage.ts";
import { type ListKind, PageCache } from "./page-cache.ts";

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
  readonly #cache = new PageCache();

  constructor(format: Format) {
    this.composer = COMPOSERS[format];
  }

  /** Clears the page cache. */
  clear(): void {
    this.#cache.clear();
  }

  *state(readView: ReadView): Steps<Chunks> {
    const cluster = yield* clusterUsage(readView);
    const get_agents = yield* this.#agents(readView, cluster);
    const get_frameworks = yield* this.#frameworks(readView, cluster);
    const get_executors = yield* this.executors(readView);
    const get_tasks = yield* this.tasks(readView);
    const parts = { get_tasks, get_executors, get_frameworks, get_agents };
    return this.composer.message<MasterResponseGetState>(messageTypes.MasterResponseGetState, {}, parts);
  }

  *agents(readView: ReadView): Steps<Chunks> {
    return yield* this.#agents(readView, yield* clusterUsage(readView));
  }

  *frameworks(readView: ReadView): Steps<Chunks> {
    return yield* this.#frameworks(readView, yield* clusterUsage(readView));
  }

  *executors(readView: ReadView): Steps<Chunks> {
    readView.skipAgents();
    const pieces: Uint8Array[] = [];
    for (const framework of readView.frameworks) {
      const kind = this.#immutableKind(FIELDS.executors, (each: Executor) =>
        executorView(each, framework.id),
      );
      const pages = yield* this.#cache.pagesOf(framework.executors, readView.executorsOf(framework), kind);
      pushAll(pieces, pages);
    }
    return this.composer.message(messageTypes.MasterResponseGetExecutors, {}, { executors: pieces });
  }

  *tasks(readView: ReadView): Steps<Chunks> {
    readView.skipAgents();
    const tasks: Uint8Array[] = [];
    const unreachable: Uint8Array[] = [];
    const completed: Uint8Array[] = [];
    const add = (to: Uint8Array[], field: FieldDescriptor, list: object, all: readonly Task[]) =>
      this.#addTasks(readView, to, field, list, all);
    for (const framework of readView.frameworks) {
      yield* add(tasks, FIELDS.tasks, framework.tasks, readView.tasksOf(framework));
      yield* add(
        unreachable,
        FIELDS.unreachable,
        framework.unreachableTasks,
        readView.unreachableTasksOf(framework),
      );
      yield* add(completed, FIELDS.completed, framework.completedTasks, readView.completedTasksOf(framework));
      readView.leave(framework);
    }
    for (const framework of readView.completedFrameworks) {
      yield* add(completed, FIELDS.completed, framework.completedTasks, readView.completedTasksOf(framework));
    }
    const parts = { tasks, unreachable_tasks: unreachable, completed_tasks: completed };
    return this.composer.message(MasterResponseGetTasks, {}, parts);
  }

  *#addTasks(
    readView: ReadView,
    to: Uint8Array[],
    field: FieldDescriptor,
    list: object,
    tasks: readonly Task[],
  ): Steps<void> {
    const kind = taskListKind(readView, (task) => this.composer.item(field, taskView(task)));
    for (const piece of yield* this.#cache.pagesOf(list, tasks, kind)) to.push(piece);
  }

  *#agents(readView: ReadView, { agents }: ClusterUsage): Steps<Chunks> {
    const kind = agentListKind(({ agent, usage }) =>
      this.composer.item(FIELDS.agents, agentView(agent, usage)),
    );
    const reachable = agents.filter(({ agent }) => isReachable(agent));
    const pieces = yield* this.#cache.pagesOf(readView.agentsKey, reachable, kind);
    return this.composer.message(messageTypes.MasterResponseGetAgents, {}, { agents: pieces });
  }

  *#frameworks(readView: ReadView, cluster: ClusterUsage): Steps<Chunks> {
    const frameworks: Uint8Array[] = [];
    const completed: Uint8Array[] = [];
    for (const each of readView.frameworks) {
      const encoded = yield* this.#framework(readView, cluster, each);
      pushAll(frameworks, this.composer.encodedItem(FIELDS.frameworks, encoded));
    }
    for (const each of readView.completedFrameworks) {
      const encoded = yield* this.#framework(readView, cluster, each);
      pushAll(completed, this.composer.encodedItem(FIELDS.completedFrameworks, encoded));
    }
    const parts = { frameworks, completed_frameworks: completed };
    return this.composer.message(MasterResponseGetFrameworks, {}, parts);
  }

  *#framework(readView: ReadView, cluster: ClusterUsage, framework: Framework): Steps<Chunks> {
    const { specs, usage, inverseOffers } = cluster;
    const capabilities = framework.spec.capabilities;
    const kind: ListKind<Offer, Offer> = {
      key: (offer) => offer,
      read: (offer) => offer,
      dependencies: ({ agentId }) => {
        const spec = specs.get(agentId);
        return [spec, capabilities, spec && findMaintenance(readView, spec)?.unavailability];
      },
      encode: (offer) => {
        const agent = assertDefined(specs.get(offer.agentId), "agent of an offer", {
          agentId: offer.agentId,
        });
        const unavailability = findMaintenance(readView, agent)?.unavailability ?? null;
        return this.composer.item(FIELDS.offers, offerView(offer, agent, capabilities, unavailability));
      },
    };
    const offers = yield* this.#cache.pagesOf(framework.offers, cluster.offers.get(framework.id) ?? [], kind);
    const inverse = (inverseOffers.get(framework.id) ?? []).flatMap(([agentId, { offerId }]) => {
      const agent = specs.get(agentId);
      const unavailability =
        agent === undefined ? undefined : findMaintenance(readView, agent)?.unavailability;
      if (agent === undefined || offerId === null || unavailability === undefined) return [];
      return [inverseOfferToWire({ offerId, frameworkId: framework.id, agentId, agent, unavailability })];
    });
    yield;
    const view = frameworkView(framework, inverse, usage.forFramework(framework.id));
    return this.composer.message(MasterResponseGetFrameworksFramework, view, { offers });
  }

  /** Describes a list of immutable items. */
  #immutableKind<Item extends object>(
    field: FieldDescriptor,
    view: (item: Item) => unknown,
  ): ListKind<Item, Item> {
    return {
      key: (item) => item,
      read: (item) => item,
      dependencies: () => [],
      encode: (item) => this.composer.item(field, view(item)),
    };
  }
}

function fieldOf(type: MessageDescriptor, name: string): FieldDescriptor {
  return assertDefined(type.byName.get(name), "field of a message", { name });
}
