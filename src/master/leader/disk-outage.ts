// While the masters' disks are full, the leader refuses new work, so that the reserve is left for deletions and for the
// work that exists.
import { isTerminal } from "../../kernel/task-states.ts";
import type { Command } from "../../state/commands.ts";
import { type Decision, rejected } from "../../state/decide/decision.ts";
import type { Event } from "../../state/events.ts";
import { isRecorded } from "../../state/health/conditions.ts";
import type { ClusterState, Framework, FrameworkSpec } from "../../state/model.ts";
import { findStore } from "../../state/stores.ts";
import type { Master } from "../types.ts";

const CREATIONS: ReadonlySet<Event["kind"]> = new Set([
  "NamespaceCreated",
  "NetworkCreated",
  "VolumeCreated",
  "ImageAdded",
  "ImageTagged",
]);
const RELEASES: ReadonlySet<string> = new Set(["UNRESERVE", "DESTROY", "SHRINK_VOLUME"]);
/** Other commands create things only for work that exists, as when an agent reports its volumes after a restore. */
const REQUESTS: ReadonlySet<Command["kind"]> = new Set([
  "create-namespace",
  "create-network",
  "create-volume",
  "add-images",
  "tag-image",
  "operate",
]);

/** Returns the reason if every majority includes a master with a full disk. */
export function diskOutage(master: Pick<Master, "state" | "members">): string | undefined {
  const state = master.state();
  if (state.conditions.size === 0) return undefined;
  const voters = master.members().filter(({ kind }) => kind === "voter");
  const full = voters.filter(({ id }) => isRecorded(state, { subject: "master", id, type: "disk-full" }));
  if (full.length === 0 || full.length * 2 < voters.length) return undefined;
  return `the disks of the masters ${full.map(({ id }) => id).join(", ")} are full, so only deletions are accepted`;
}

/** Must see every decision of a term, so that it counts the tasks before any of them ends. */
export class DiskOutageGate {
  readonly #members: Master["members"];
  #outage: string | undefined;
  /** An outage begins only with a change of conditions, so other commands skip the check. */
  #mustCheck = true;
  /** The number of tasks that each framework had when the outage began. Undefined without an outage. */
  #tasksBefore: ReadonlyMap<string, number> | undefined;

  constructor(members: Master["members"]) {
    this.#members = members;
  }

  /** Returns the decision, or a rejection if it adds work during an outage. */
  filter(state: ClusterState, command: Command, decision: Decision): Decision {
    if (this.#mustCheck || this.#outage !== undefined)
      this.#outage = diskOutage({ state: () => state, members: this.#members });
    this.#mustCheck = command.kind === "set-condition";
    const outage = this.#outage;
    this.#tasksBefore = outage === undefined ? undefined : (this.#tasksBefore ?? countTasks(state));
    if (outage === undefined || decision.kind === "rejected") return decision;
    const refused = this.#newWork(state, command, decision.events);
    return refused === undefined ? decision : rejected("store-full", `Cannot ${refused}: ${outage}`);
  }

  #newWork(state: ClusterState, command: Command, events: readonly Event[]): string | undefined {
    if (command.kind === "subscribe")
      return command.frameworkId === null && !hasStore(state, command.spec)
        ? "register a new framework"
        : undefined;
    if (command.kind !== "accept")
      return REQUESTS.has(command.kind) && events.some(isCreation) ? "create anything" : undefined;
    const framework = state.frameworks.get(command.frameworkId);
    if (framework === undefined || hasStore(state, framework.spec)) return undefined;
    if (events.some(isCreation)) return "reserve resources or create volumes";
    const added = events.reduce((sum, event) => sum + launchedBy(event), 0);
    const before = this.#tasksBefore?.get(framework.id) ?? 0;
    return added > 0 && liveTasks(framework) + added > before
      ? `run more than the ${before} tasks that the framework had`
      : undefined;
  }
}

/** A framework that keeps its work in a store of its name gets its refusals from the store, which knows what is new. */
function hasStore({ stores }: ClusterState, { principal, name }: FrameworkSpec): boolean {
  return findStore(stores, { owner: principal ?? "", name }) !== undefined;
}

function isCreation(event: Event): boolean {
  return event.kind === "AgentResourcesConverted"
    ? !RELEASES.has(event.operation)
    : CREATIONS.has(event.kind);
}

function launchedBy(event: Event): number {
  if (event.kind === "TaskGroupLaunched") return event.tasks.length;
  return event.kind === "TaskLaunched" ? 1 : 0;
}

function countTasks({ frameworks }: ClusterState): ReadonlyMap<string, number> {
  return new Map(
    [...frameworks.values()].map((each) => [each.id, liveTasks(each) + each.unreachableTasks.size]),
  );
}

function liveTasks({ tasks }: Framework): number {
  return [...tasks.values()].filter(({ state }) => !isTerminal(state)).length;
}
