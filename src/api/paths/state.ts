// GET /state and its parts /slaves and /frameworks, built from cached pages.
import { type Pieces, TextPieces } from "../../contract/composed.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { Moment } from "../../state/checkpoint/moment.ts";
import { isOfferable } from "../../state/evolve/availability.ts";
import type { Framework, Leader, Offer, Task } from "../../state/model.ts";
import { masterInfo, masterPid, versionInfo } from "../advertised.ts";
import type { Steps } from "../answers/answers.ts";
import {
  agentKind,
  type ClusterUsage,
  clusterUsage,
  isReachable,
  taskKind,
} from "../answers/cluster-usage.ts";
import { KeptPages, type ListKind, pagesOf } from "../answers/pages.ts";
import type { ApiBasics } from "../basics.ts";
import { secondsOf } from "../convert/times.ts";
import type { OwnFacts } from "../types.ts";
import { agentOf, frameworkOf, type Json, offerOf, taskOf, wholeAgentOf } from "./shown.ts";

interface AboutMaster extends Pick<ApiBasics, "advertised" | "startedAt" | "flags"> {
  /** Returns the leader's details. Absent or null if this master is the leader. */
  leads?(): OwnFacts["advertised"] | null;
}

export class LegacyState {
  readonly #context: AboutMaster;
  readonly #kept = new KeptPages();
  readonly #keptWholeAgents = new KeptPages();

  constructor(context: AboutMaster) {
    this.#context = context;
  }

  /** Clears the page caches. */
  forget(): void {
    this.#kept.forget();
    this.#keptWholeAgents.forget();
  }

  *of(moment: Moment): Steps<Pieces> {
    const context = this.#context;
    const cluster = yield* clusterUsage(moment);
    const agents = cluster.agents.filter(({ agent }) => isReachable(agent));
    const active = agents.filter(({ agent }) => isOfferable(agent)).length;
    const slaves = yield* this.#kept.of(
      moment.agentsKey,
      agents,
      agentKind(({ agent, usage }) => item(agentOf(agent, usage))),
    );
    const frameworks = yield* this.#frameworks(moment, cluster, moment.frameworks);
    const completed_frameworks = yield* this.#frameworks(moment, cluster, moment.completedFrameworks);
    const shown = {
      ...aboutMaster(context, moment.leader),
      activated_slaves: active,
      deactivated_slaves: agents.length - active,
      unreachable_slaves: cluster.agents.length - agents.length,
      ...domainOf(context.advertised()),
      ...aboutLeader(context),
      flags: context.flags,
      slaves: [],
      recovered_slaves: [],
      frameworks: [],
      completed_frameworks: [],
      orphan_tasks: [],
      unregistered_frameworks: [],
    };
    return objectWith(shown, { slaves, frameworks, completed_frameworks });
  }

  /** @param wantedId selects one agent; null selects all */
  *slaves(moment: Moment, wanted: string | null): Steps<Pieces> {
    const { agents } = yield* clusterUsage(moment);
    const reachable = agents.filter(({ agent }) => isReachable(agent));
    const slaves =
      wanted === null
        ? yield* this.#keptWholeAgents.of(moment.agentsKey, reachable, WHOLE_AGENTS)
        : yield* unkept(
            reachable.filter(({ agent }) => agent.id === wanted),
            WHOLE_AGENTS,
          );
    return objectWith({ slaves: [], recovered_slaves: [] }, { slaves });
  }

  /** @param wantedId selects one framework; null selects all */
  *frameworks(moment: Moment, wanted: string | null): Steps<Pieces> {
    const cluster = yield* clusterUsage(moment);
    const isWanted = ({ id }: Framework) => wanted === null || id === wanted;
    const [present, past] = [moment.frameworks, moment.completedFrameworks].map((all) =>
      all.filter(isWanted),
    );
    const frameworks = yield* this.#frameworks(moment, cluster, present ?? []);
    const completed_frameworks = yield* this.#frameworks(moment, cluster, past ?? []);
    const shown = { frameworks: [], completed_frameworks: [], unregistered_frameworks: [] };
    return objectWith(shown, { frameworks, completed_frameworks });
  }

  *#frameworks(moment: Moment, cluster: ClusterUsage, frameworks: readonly Framework[]): Steps<Pieces> {
    const pieces: Uint8Array[] = [];
    for (const framework of frameworks) {
      const { offers: list, tasks, unreachableTasks, completedTasks } = framework;
      const lists = {
        tasks: yield* this.#tasks(moment, tasks, moment.tasksOf(framework)),
        unreachable_tasks: yield* this.#tasks(moment, unreachableTasks, moment.unreachableTasksOf(framework)),
        completed_tasks: yield* this.#tasks(moment, completedTasks, moment.completedTasksOf(framework)),
        offers: yield* this.#kept.of(list, cluster.offers.get(framework.id) ?? [], OFFERS),
      };
      const shown = frameworkOf(framework, cluster.usage.of(framework.id), moment.executorsOf(framework));
      moment.leave(framework);
      pushAll(pieces, [COMMA, ...objectWith(shown, lists)]);
      yield;
    }
    return pieces;
  }

  #tasks(moment: Moment, list: object, tasks: readonly Task[]): Steps<Pieces> {
    return this.#kept.of(
      list,
      tasks,
      taskKind(moment, (task) => item(taskOf(task))),
    );
  }
}

function* unkept<Item, Then>(items: readonly Item[], kind: ListKind<Item, Then>): Steps<Pieces> {
  return (yield* pagesOf(items, kind, [])).map(({ bytes }) => bytes);
}

const COMMA = Buffer.from(",");

const WHOLE_AGENTS = agentKind(({ agent, usage }) => item(wholeAgentOf(agent, usage)));

const OFFERS: ListKind<Offer, Offer> = {
  key: (offer) => offer,
  read: (offer) => offer,
  basis: () => [],
  encode: (offer) => item(offerOf(offer)),
};

/** Encodes a list item with a leading comma. */
export function item(shown: Json): string {
  return `,${JSON.stringify(shown)}`;
}

/** Encodes an object as JSON, replacing the given fields with lists that are already encoded. */
export function objectWith(shown: Json, lists: { readonly [field: string]: Pieces }): Pieces {
  const pieces = new TextPieces();
  let separator = "{";
  for (const [field, value] of Object.entries(shown)) {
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

function aboutMaster(context: AboutMaster, leader: Leader | null): Json {
  const own = context.advertised();
  const { git_tag: _tag, ...version } = versionInfo(own);
  return {
    ...version,
    start_time: context.startedAt / 1_000,
    ...(leader === null ? {} : { elected_time: secondsOf(leader.electedAt) }),
    id: own.id,
    pid: masterPid(own),
    hostname: own.host,
    capabilities: (masterInfo(own).capabilities ?? []).map(({ type }) => type),
  };
}

function aboutLeader(context: AboutMaster): Json {
  const leader = context.leads?.() ?? context.advertised();
  const pid = masterPid(leader);
  return {
    leader: pid,
    leader_info: { id: leader.id, pid, port: leader.port, hostname: leader.host, ...domainOf(leader) },
  };
}

function domainOf(master: OwnFacts["advertised"]): Json {
  const { domain } = masterInfo(master);
  return domain === undefined ? {} : { domain };
}
