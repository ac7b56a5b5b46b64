// The marks of masters, agents, frameworks and operators' actions.

import { formatMember, type MemberRef } from "../../access/namespaces.ts";
import { describeEvent } from "../../debugger/index.ts";
import { CONDITION_PREDICATES } from "../../explain/cluster/conditions.ts";
import { agentName, distinctName } from "../../kernel/agents/name.ts";
import { GATE_TEXTS } from "../../kernel/agents/oversubscription.ts";
import { skipAt } from "../../kernel/declarations/skips.ts";
import { familiarName, shortId } from "../../kernel/images/short-names.ts";
import { namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import { isBuiltInPrincipal } from "../../state/built-in/principal.ts";
import { changeText } from "../../state/drains/events.ts";
import { type EventFor, isFor } from "../../state/event-kinds/readers.ts";
import type { Event, EventOf, RoleQuota } from "../../state/events.ts";
import { auditSubjects } from "../../state/evolve/audit-log.ts";
import { imagesOf } from "../../state/images/catalog.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { AgentSpec, ClusterState, MachineId } from "../../state/model.ts";
import { MACHINE_CAUSES } from "../../state/pools/sizing/events.ts";
import type { MarkContent, Subject } from "./model.ts";
import { skipContent } from "./skip-marks.ts";
import { atPath, ownedFramework } from "./subjects.ts";

/** The defaults are those of an operator's action. */
type Content = Pick<MarkContent, "subject" | "action"> & Partial<MarkContent>;

export function clusterMark(event: Event, state: ClusterState): MarkContent | null {
  const content = ownContent(event, state) ?? otherAction(event, state);
  if (content === null) return null;
  const access = { kind: event.kind, about: auditSubjects(event) ?? [] };
  return { kind: "order", severity: "neutral", by: event.askedBy, access, ...content };
}

function ownContent(event: Event, state: ClusterState): Content | null {
  if (isFor(event, "timeline", "agent")) return agentContent(event, state);
  if (isFor(event, "timeline", "policy")) return policyContent(event, state);
  if (isFor(event, "timeline", "storage")) return storageContent(event, state);
  if (!isFor(event, "timeline", "cluster")) return null;
  switch (event.kind) {
    case "LeaderElected":
      return masterContent(event, state);
    case "ConditionRaised":
    case "ConditionCleared":
      return conditionContent(event, state);
    case "FrameworkRemoved":
      return frameworkContent(event, state);
    case "ActionSkipped":
      return skippedContent(event);
    case "PoolMachineChanged":
    case "PoolBackedOff":
      return poolContent(event);
  }
}

/** The other steps of a machine have the marks of its agent. */
const MACHINE_VERBS: Readonly<Record<string, string>> = {
  creating: "orders",
  draining: "returns",
  deleting: "deletes",
  kept: "keeps",
};

function poolContent(event: EventOf<"PoolMachineChanged" | "PoolBackedOff">): Content | null {
  const mark = { kind: "agent", subject: named("cluster", "", `Pool ${event.pool}`) } as const;
  if (event.kind === "PoolBackedOff")
    return (
      event.backoff && { ...mark, severity: "warning", action: "backs off", detail: event.backoff.message }
    );
  const { name, phase } = event.machine;
  const verb = MACHINE_VERBS[phase];
  return verb ? { ...mark, action: `${verb} machine ${name}`, detail: MACHINE_CAUSES[event.cause] } : null;
}

function named(type: Subject["type"], id: string, name = id): Subject {
  return { type, id, name };
}

function masterContent(event: EventOf<"LeaderElected">, { leader }: ClusterState): Content {
  const isNewLeader = leader !== null && leader.memberId !== event.memberId;
  return {
    kind: "election",
    severity: isNewLeader ? "warning" : "neutral",
    subject: named("master", event.memberId, `Master ${event.memberId}`),
    action: `was elected leader${isNewLeader ? `, replacing ${leader.memberId}` : ""}`,
    detail: `term ${event.term}`,
  };
}

function conditionContent(
  event: EventOf<"ConditionRaised" | "ConditionCleared">,
  state: ClusterState,
): Content {
  const { subject, id, type } = event.condition;
  const severity = ["down", "disk-full", "cannot-launch", "store-key-missing"].includes(type)
    ? "critical"
    : "warning";
  return {
    kind: subject === "master" ? "election" : "agent",
    severity: event.kind === "ConditionRaised" ? severity : "success",
    subject:
      subject === "pool"
        ? named("cluster", "", `Pool ${id}`)
        : named(subject, id, subject === "master" ? `Master ${id}` : nameOfAgent(state, id)),
    action: CONDITION_PREDICATES[type][event.kind],
  };
}

const REMOVALS: Readonly<Record<EventOf<"AgentRemoved">["cause"], string>> = {
  unregistered: "shut down",
  gone: "marked as gone",
  maintenance: "removed for maintenance",
  expired: "removed after being unreachable",
};

const AGENT_PORT_DEFAULT = 5051;

function labelOf({ agents }: ClusterState, event: Extract<Event, { readonly agentId: unknown }>): string {
  const spec = "spec" in event ? event.spec : agents.get(event.agentId)?.spec;
  return spec === undefined ? event.agentId : agentLabel(spec);
}

/** Several agents on one host differ by their ports. */
export function agentLabel(spec: AgentSpec): string {
  return spec.port === AGENT_PORT_DEFAULT ? agentName(spec) : distinctName(spec);
}

function agentContent(event: EventFor<"timeline", "agent">, state: ClusterState): Content | null {
  const { agentId } = event;
  const mark = (action: string, severity: MarkContent["severity"] = "neutral"): Content => ({
    kind: "agent",
    severity,
    subject: named("agent", agentId, labelOf(state, event)),
    action,
  });
  switch (event.kind) {
    case "AgentRegistered":
      return mark("joined the cluster");
    case "AgentDisconnected":
      return mark("disconnected", "warning");
    case "AgentResumed":
    case "AgentReregistered": {
      const wasUnreachable = event.kind === "AgentReregistered" && event.wasUnreachable;
      const access = { kind: "AgentDisconnected", about: [] };
      return { ...mark(wasUnreachable ? "is reachable again" : "reconnected", "success"), access };
    }
    case "AgentUnreachable":
      return { ...mark("unreachable", "critical"), outage: { agentId, effect: "unreachable" } };
    case "AgentRemoved":
      return mark(REMOVALS[event.cause], "warning");
    case "DrainRequested":
      return mark(`drain requested${event.window === undefined ? "" : " by its maintenance window"}`);
    case "DrainAdvanced": {
      const { step, move, unfinished } = event.change;
      if (step === "failed")
        return mark(`drain ${changeText(event.change, move && nameOfAgent(state, move))}`, "warning");
      return unfinished || move?.phase === "done"
        ? mark(`drain ${changeText(event.change, move && nameOfAgent(state, move))}`)
        : null;
    }
    case "AgentDrainStarted":
      return mark(event.config.isForced ? "drain forced" : "drain started");
    case "AgentDrained":
      return mark("drained");
    case "OversubscriptionChanged": {
      const gate = event.oversubscription?.gate;
      // An agent reports `unmeasured` at every start.
      return gate === "unmeasured"
        ? null
        : mark(`revocable resources ${gate === undefined ? "turned off" : GATE_TEXTS[gate]}`);
    }
    case "AgentDeactivated":
      return mark(event.isByAgent ? "announced that it leaves" : "deactivated");
    case "AgentReactivated":
      return mark(event.cancelsDrain ? "drain canceled" : "reactivated");
  }
}

function frameworkContent(event: EventOf<"FrameworkRemoved">, { frameworks }: ClusterState): Content | null {
  const framework = frameworks.get(event.frameworkId);
  if (framework === undefined) return null;
  const isExpired = event.cause === "failover-timeout";
  return {
    ...ownedFramework(framework),
    kind: "framework",
    severity: isExpired ? "warning" : "neutral",
    action: isExpired ? "removed after its failover timeout" : "torn down",
    names: framework.spec.roles,
  };
}

/** A token's principal means more to a reader than its id. */
function memberName({ tokens }: ClusterState, member: MemberRef): string {
  return (member.kind === "token" ? tokens.get(member.name)?.principal : undefined) ?? formatMember(member);
}

function policyContent(event: EventFor<"timeline", "policy">, state: ClusterState): Content | null {
  const namespace = (name: string, action: string): Content => ({
    subject: named("namespace", name, `Namespace ${name}`),
    action,
  });
  switch (event.kind) {
    case "NamespaceCreated":
      return namespace(event.namespace.name, "created");
    case "NamespaceDeleted":
      return namespace(event.name, "deleted");
    case "NamespacePolicyChanged":
      return { ...namespace(event.name, "policy changed"), change: { kind: "definition" } };
    case "NamespaceMemberSet":
      return namespace(event.name, `member ${memberName(state, event.member)} set to ${event.member.role}`);
    case "NamespaceMemberRemoved":
      return namespace(event.name, `member ${memberName(state, event.member)} removed`);
    case "QuotasUpdated":
      return roleContent(event.quotas, "quota changed", quotaText);
    case "WeightsUpdated":
      return roleContent(event.weights, "weight changed", (each) => `weight ${each.weightMillis / 1_000}`);
    case "MaintenanceScheduled":
      return maintenanceContent(
        "schedule changed",
        event.windows.flatMap(({ machines }) => machines),
      );
    case "MaintenanceStarted":
      return maintenanceContent("started", event.machines);
    case "MaintenanceStopped":
      return maintenanceContent("ended", event.machines);
  }
}

function roleContent<Change extends { readonly role: string }>(
  changes: readonly Change[],
  action: string,
  describe: (change: Change) => string,
): Content | null {
  const [first] = changes;
  if (first === undefined) return null;
  if (changes.length === 1) return { subject: named("role", first.role), action, detail: describe(first) };
  const detail = changes.map((change) => `${change.role}: ${describe(change)}`).join("; ");
  return { subject: named("role", first.role, `${changes.length} roles`), action, detail };
}

export function quotaText({ quota }: Pick<RoleQuota, "quota">): string {
  const part = (title: string, amounts: readonly (readonly [string, number])[] = []) =>
    amounts.length === 0 ? [] : [`${title} ${amounts.map(amountText).join(", ")}`];
  return [...part("guarantee", quota?.guarantees), ...part("limit", quota?.limits)].join("; ") || "no quota";
}

function amountText([name, millis]: readonly [string, number]): string {
  return `${millis / 1_000} ${name === "mem" || name === "disk" ? "MB " : ""}${name}`;
}

function maintenanceContent(action: string, machines: readonly MachineId[]): Content {
  const hosts = machines.map(({ hostname, ip }) => hostname ?? ip ?? "");
  return { subject: named("maintenance", "", "Maintenance"), action, detail: hosts.join(", ") };
}

function storageContent(event: EventFor<"timeline", "storage">, state: ClusterState): Content | null {
  switch (event.kind) {
    case "ImageAdded": {
      const { id, tags, origin } = event.image;
      return imageContent(event, tags[0]?.name ?? id, origin === undefined ? "added" : "pulled", event.image);
    }
    case "ImageTagged":
      return imageContent(event, event.tag, "tagged");
    case "ImageUntagged":
      return imageContent(event, event.tag, "untagged");
    case "ImageRemoved":
      return imageContent(
        event,
        event.id,
        "removed",
        imagesOf(state, event.owner).find(({ id }) => id === event.id),
      );
    case "VolumeRestored":
      return { ...volumeContent(event.name, "restored from a backup"), change: { kind: "operation" } };
    case "VolumeBackupFinished":
      return "error" in event.outcome
        ? {
            ...volumeContent(event.name, "backup failed"),
            kind: "failure",
            severity: "warning",
            detail: event.outcome.error,
          }
        : null;
    case "VolumeRestoreFailed":
      return { ...volumeContent(event.name, "not restored"), detail: event.error };
    case "VolumeCreated":
      return {
        ...volumeContent(event.name, "created"),
        detail: `${event.sizeMb} MB on ${event.rbd ? "Ceph" : nameOfAgent(state, event)}`,
      };
    case "RbdAssigned":
      return {
        ...volumeContent(event.name, "reassigned"),
        detail: `from agent ${nameOfAgent(state, event.from)}${event.isFailover ? ", where it was stalled," : ""} to ${nameOfAgent(state, event.agentId)}`,
      };
    case "RbdProblemChanged":
      return event.problem === null
        ? null
        : {
            ...volumeContent(event.name, event.isStalled ? "stalled" : "not mounted"),
            kind: "failure",
            severity: "warning",
            detail: event.problem,
          };
    case "VolumeSpaceChanged":
      return event.isNearlyFull
        ? { ...volumeContent(event.name, "nearly full"), severity: "warning" }
        : volumeContent(event.name, "no longer nearly full");
    case "VolumeResized":
      return volumeContent(event.name, `resized to ${event.sizeMb} MB`);
    case "VolumeMoveStarted":
      return volumeContent(event.name, "move started");
    case "VolumeRemoved":
      return volumeContent(event.name, "removed");
  }
}

function skippedContent(event: EventOf<"ActionSkipped">): Content {
  const content = skipContent(skipAt(0, event.reason, event.about));
  if (event.volume !== undefined) return { ...volumeContent(event.volume.name, content.action), ...content };
  // A user who may see that agents have disconnected may see why nothing follows.
  return {
    subject: named("master", "", "The leader"),
    access: { kind: "AgentDisconnected", about: [] },
    ...content,
  };
}

function imageContent(
  { owner, user }: { readonly owner: string; readonly user?: string },
  reference: string,
  action: string,
  image?: { readonly upload?: unknown },
): Content {
  const name = reference.startsWith("sha256:") ? shortId(reference) : familiarName(reference);
  const names = namespacesOfOwner(owner);
  return {
    subject: named("image", reference, `${image?.upload === undefined ? "Image" : "Upload"} ${name}`),
    action,
    names,
    ...(user === undefined ? {} : { by: user }),
    ...(names.length === 1 ? { access: atPath("image", `/${names[0]}`).access } : {}),
  };
}

function volumeContent(name: string, action: string): Content {
  const { access } = atPath("volume", name.includes("/") ? `/${name}` : "/");
  return { subject: named("volume", name, `Volume ${name}`), action, access };
}

/** Turns `TokenRevoked ID` into "Token revoked". */
function otherAction(event: Event, state: ClusterState): Content | null {
  // What the built-in frameworks do follows from a user's request, which has its own mark.
  const isOperator = event.askedBy !== undefined && !isBuiltInPrincipal(state, event.askedBy);
  const about = isOperator ? auditSubjects(event) : undefined;
  if (about === undefined) return null;
  const { askedBy: _, ...body } = event;
  const [noun = "", ...words] = event.kind.split(/(?=[A-Z])/);
  const detail = describeEvent(body).slice(event.kind.length + 1);
  return { subject: named("cluster", about[0] ?? "", noun), action: words.join(" ").toLowerCase(), detail };
}
