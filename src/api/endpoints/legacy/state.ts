// GET /state and its parts /slaves and /frameworks, built from cached pages.
import { type Chunks, JsonChunkBuilder } from "../../../contract/codec/composer.ts";
import { pushAll } from "../../../kernel/lists.ts";
import type { ReadView } from "../../../state/checkpoint/read-view.ts";
import { isOfferable } from "../../../state/evolve/availability.ts";
import type { Framework, Leader, Offer, Task } from "../../../state/model.ts";
import type { BaseContext } from "../../base-context.ts";
import { secondsOf } from "../../convert/times.ts";
import type { Steps } from "../../lists/build-queue.ts";
import {
  agentListKind,
  type ClusterUsage,
  clusterUsage,
  isReachable,
  taskListKind,
} from "../../lists/cluster-usage.ts";
import { buildPages, type ListKind, PageCache } from "../../lists/page-cache.ts";
import { masterInfo, masterPid, versionInfo } from "../../master-info.ts";
import type { OwnMasterInfo } from "../../types.ts";
import { agentJson, frameworkJson, fullAgentJson, type Json, offerJson, taskJson } from "./views.ts";

interface MasterDetails extends Pick<BaseContext, "advertised" | "startedAt" | "flags"> {
  /** Returns the leader's details. Absent or null if this master is the leader. */
  leaderInfo?(): OwnMasterInfo["advertised"] | null;
}

export class LegacyState {
  readonly #context: MasterDetails;
  readonly #cache = new PageCache();
  readonly #fullAgentsCache = new PageCache();

  constructor(context: MasterDetails) {
    this.#context = context;
  }

  /** Clears the page caches. */
  clear(): void {
    this.#cache.clear();
    this.#fullAgentsCache.clear();
  }

  *build(readView: ReadView): Steps<Chunks> {
    const context = this.#context;
    const cluster = yield* clusterUsage(readView);
    const agents = cluster.agents.filter(({ agent }) => isReachable(agent));
    const active = agents.filter(({ agent }) => isOfferable(agent)).length;
    const slaves = yield* this.#cache.pagesOf(readView.agentsKey, agents, AGENTS);
    const frameworks = yield* this.#frameworks(readView, cluster, readView.frameworks);
    const completed_frameworks = yield* this.#frameworks(readView, cluster, readView.completedFrameworks);
    const json = {
      ...masterFields(context, readView.leader),
      activated_slaves: active,
      deactivated_slaves: agents.length - active,
      unreachable_slaves: cluster.agents.length - agents.length,
      ...domainOf(context.advertised()),
      ...leaderFields(context),
      flags: context.flags,
      slaves: [],
      recovered_slaves: [],
      frameworks: [],
      completed_frameworks: [],
      orphan_tasks: [],
      unregistered_frameworks: [],
    };
    return spliceLists(json, { slaves, frameworks, completed_frameworks });
  }

  /** @param selectedId selects one agent; null selects all */
  *slaves(readView: ReadView, selectedId: string | null): Steps<Chunks> {
    const { agents } = yield* clusterUsage(readView);
    const reachable = agents.filter(({ agent }) => isReachable(agent));
    const slaves =
      selectedId === null
        ? yield* this.#fullAgentsCache.pagesOf(readView.agentsKey, reachable, FULL_AGENTS)
        : yield* encodeUncached(
            reachable.filter(({ agent }) => agent.id === selectedId),
            FULL_AGENTS,
          );
    return spliceLists({ slaves: [], recovered_slaves: [] }, { slaves });
  }

  *agentTotals(readView: ReadView): Steps<Chunks> {
    const { agents } = yield* clusterUsage(readView);
    const reachable = agents.filter(({ agent }) => isReachable(agent));
    const slaves = yield* this.#cache.pagesOf(readView.agentsKey, reachable, AGENTS);
    return spliceLists({ slaves: [], recovered_slaves: [] }, { slaves });
  }

  /** @param selectedId selects one framework; null selects all */
  *frameworks(readView: ReadView, selectedId: string | null): Steps<Chunks> {
    const cluster = yield* clusterUsage(readView);
    const isSelected = ({ id }: Framework) => selectedId === null || id === selectedId;
    const [active, completed] = [readView.frameworks, readView.completedFrameworks].map((all) =>
      all.filter(isSelected),
    );
    const frameworks = yield* this.#frameworks(readView, cluster, active ?? []);
    const completed_frameworks = yield* this.#frameworks(readView, cluster, completed ?? []);
    const json = { frameworks: [], completed_frameworks: [], unregistered_frameworks: [] };
    return spliceLists(json, { frameworks, completed_frameworks });
  }

  *#frameworks(readView: ReadView, cluster: ClusterUsage, frameworks: readonly Framework[]): Steps<Chunks> {
    const pieces: Uint8Array[] = [];
    for (const framework of frameworks) {
      const { offers: list, tasks, unreachableTasks, completedTasks } = framework;
      const lists = {
        tasks: yield* this.#tasks(readView, tasks, readView.tasksOf(framework)),
        unreachable_tasks: yield* this.#tasks(
          readView,
          unreachableTasks,
          readView.unreachableTasksOf(framework),
        ),
        completed_tasks: yield* this.#tasks(readView, completedTasks, readView.completedTasksOf(framework)),
        offers: yield* this.#cache.pagesOf(list, cluster.offers.get(framework.id) ?? [], OFFERS),
      };
      const json = frameworkJson(
        framework,
        cluster.usage.forFramework(framework.id),
        readView.executorsOf(framework),
      );
      readView.leave(framework);
      pushAll(pieces, [COMMA, ...spliceLists(json, lists)]);
      yield;
    }
    return pieces;
  }

  #tasks(readView: ReadView, list: object, tasks: readonly Task[]): Steps<Chunks> {
    return this.#cache.pagesOf(
      list,
      tasks,
      taskListKind(readView, (task) => encodeListItem(taskJson(task))),
    );
  }
}

function* encodeUncached<Item, Snapshot>(
  items: readonly Item[],
  kind: ListKind<Item, Snapshot>,
): Steps<Chunks> {
  return (yield* buildPages(items, kind, [])).map(({ bytes }) => bytes);
}

const COMMA = Buffer.from(",");

const AGENTS = agentListKind(({ agent, usage }) => encodeListItem(agentJson(agent, usage)));
const FULL_AGENTS = agentListKind(({ agent, usage }) => encodeListItem(fullAgentJson(agent, usage)));

const OFFERS: ListKind<Offer, Offer> = {
  key: (offer) => offer,
  read: (offer) => offer,
  dependencies: () => [],
  encode: (offer) => encodeListItem(offerJson(offer)),
};

/** Encodes a list item with a leading comma. */
export function encodeListItem(json: Json): string {
  return `,${JSON.stringify(json)}`;
}

/** Encodes an object as JSON, replacing the given fields with lists that are already encoded. */
export function spliceLists(json: Json, lists: { readonly [field: string]: Chunks }): Chunks {
  const pieces = new JsonChunkBuilder();
  let separator = "{";
  for (const [field, value] of Object.entries(json)) {
    if (value === undefined) continue;
    pieces.text(`${separator}${JSON.stringify(field)}:`);
    separator = ",";
    const list = Object.hasOwn(lists, field) ? lists[field] : undefined;
    if (list === undefined) pieces.text(JSON.stringify(value));
    else pieces.value(list, true);
  }
  pieces.text("}");
  return pieces.finish();
}

function masterFields(context: MasterDetails, leader: Leader | null): Json {
  const advertised = context.advertised();
  const { git_tag: _tag, ...version } = versionInfo(advertised);
  return {
    ...version,
    start_time: context.startedAt / 1_000,
    ...(leader === null ? {} : { elected_time: secondsOf(leader.electedAt) }),
    id: advertised.id,
    pid: masterPid(advertised),
    hostname: advertised.host,
    capabilities: (masterInfo(advertised).capabilities ?? []).map(({ type }) => type),
  };
}

function leaderFields(context: MasterDetails): Json {
  const leader = context.leaderInfo?.() ?? context.advertised();
  const pid = masterPid(leader);
  return {
    leader: pid,
    leader_info: { id: leader.id, pid, port: leader.port, hostname: leader.host, ...domainOf(leader) },
  };
}

function domainOf(master: OwnMasterInfo["advertised"]): Json {
  const { domain } = masterInfo(master);
  return domain === undefined ? {} : { domain };
}
