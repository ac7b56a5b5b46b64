// The allow-list of events and of the state. They share it, so that redacted events lead to the redacted state.

import { parseStored } from "../../../frameworks/runtime/records/codec.ts";
import type { Event } from "../../../state/events.ts";
import type { ClusterState } from "../../../state/model.ts";
import { ENDED_BY_RESTORE } from "../../../state/named-volumes/moves/restore.ts";
import { encodeSnapshot } from "../../../state/snapshot.ts";
import { taskStatus, wire } from "./messages.ts";
import type { Hide } from "./placeholders.ts";
import { dockerConfig } from "./records.ts";
import { allow, dictionary, hidden, kept, keptIf, type Rule, text, unlessText } from "./rules.ts";
import { remains, storeEntries, storeKeys, stores } from "./stores.ts";
import { skips } from "./values.ts";

const imageConfig = unlessText(
  allow("architecture os variant created rootfs type diff_ids history", { config: unlessText(dockerConfig) }),
);

const image = allow(
  "owner images id digest formerDigests created tags name pulled origin origins upload user",
  {
    config: text((json, hide) => JSON.stringify(imageConfig(parseStored(json) ?? {}, hide, {}))),
  },
);

/** The same placeholder as for these bytes inside a TaskInfo, where the event replaces them. */
const ciphertext = text((value, hide) => hide(Buffer.from(value, "latin1")));

const reason = unlessText(allow("kind role resource cause"));

const audit = allow("kind by via principal", {
  // Any framework may record an action. Only a short phrase, such as `changed service`, stays.
  action: keptIf(/^[a-z-]+(?: [A-Za-z-]+){0,6}$/),
  about: (value, hide, parent) =>
    (parent.kind === "BackupRepositoryChanged" ? hidden : kept)(value, hide, parent),
});

const GENERAL = `kind id ids name names type key state status attempt phase cause outcome owner namespace role roles principal user askedBy
  clusterId memberId leader domain region zone minted condition conditions subject voters store restore inventory about
  logForwarding`;
const RESOURCES = `resources meta ranges consumed converted conversions from to unused operation operations
  operationId by feedback told offer offers offerId offerIds weights quota quotas guarantees limits
  policy changes minimum minimums listedRoles whitelist fairShareExcluded roleSorter frameworkSorter regexLimits`;
const FRAMEWORKS = `frameworks completedFrameworks absentFrameworks frameworkId spec capabilities suppressedRoles connection
  builtInPrincipal offerConstraints constraints selector`;
const AGENTS = `agent agents goneAgents absentAgents agentId agentIds hostname ip version connectionId replacedConnectionId
  corrections run shutdownExecutors shutdownFrameworks lostExecutors deactivation drain draining drainRun drainedFor
  order requester window change step moves unfinished
  maintenance windows machines mode unavailability inverse answer architecture emulates refusedImages oversubscription gate`;
const POOLS = "disk diskChoice pools pool settings machine sizing size programError runner";
const TASKS = `task tasks unreachableTasks completedTasks taskId taskIds executor executors executorId starts group statuses
  latestState uuid unacknowledged acknowledgedUuid kill grace_period terms deadline`;
const QUEUE = `preemption preempted statements active demand demands demandId demandKey dropped wait gang colocateBy
  excludedAgentIds acceptedRoles reservationOwner budgets plannedBudgets unchanged taskIdPrefixes victims notices backoff backoffs launchBackoffs
  stuckAgentIds grant unusedGrants hold holds held heldFor usedHold standing parts restarts outgoing restartHolds releases claim
  volumeId target loop crashLoops containerImages blockingUsers replicas onEveryAgent`;
const ACCESS = `token tokens tokenId onlyAt claims groups tokenNamespace parentTokenId certificateId createdBy certificate
  certificates revokedCertificates invitation masters authorities holder namespaces deletedNamespaces member members confined principals
  formerPrincipals root hostMounts registries sharedStorage unixUsers`;
const NETWORK = `network networks allocation range virtualRange subnet lastSubnet address addresses lastAddress namesByAddress
  countsByGroup localNetworks encryption stage aliases links services memberName ports protocol declared backends`;
const VOLUMES = `volume volumes namedVolumes named source persistenceId users place other move moveId copyId side tag repository
  backupRepository backups backupId backupIds deletedIds keep consistency newest drop keptAs successor verification result pruning check
  damage ceph discarded rbd rbdVolumes fsid pool movedFrom stalledOn health space`;

export const clusterRule: Rule = allow(
  [GENERAL, RESOURCES, FRAMEWORKS, AGENTS, POOLS, TASKS, QUEUE, ACCESS, NETWORK, VOLUMES].join(" "),
  {
    wire,
    stores,
    remains,
    put: storeEntries,
    deleted: storeKeys,
    secret: allow("storeId frameworkId taskId agentId executorId", {
      key: storeKeys,
      before: ciphertext,
      after: ciphertext,
    }),
    orders: audit,
    onBehalfOf: audit,
    image,
    images: image,
    attributes: dictionary(kept),
    facts: allow("hostname region zone attributes name text"),
    reason: (value, hide, parent) => (parent.kind === "ActionSkipped" ? kept : reason)(value, hide, parent),
    skips,
    value: unlessText(allow("kind ranges items")),
    predicate: allow("kind value regex"),
    config: allow("fsid pool"),
    max: dictionary(hidden),
    timeLimits: dictionary(hidden),
    failure: dictionary(hidden),
    // The reducer writes this text, so a replay of redacted events has it too.
    moveFailure: (value, hide, parent) => (value === ENDED_BY_RESTORE ? kept : hidden)(value, hide, parent),
    digests: dictionary(hidden),
    fences: allow("id agentId subnet hosts ports task frameworkId taskId", { statuses: taskStatus }),
    ledger:
      allow(`periods accounts ended executors outages charges namespaces namespace rows consumer kind name user held
      used labels workload revocable`),
    // It has cycles, and only indexes the ids, roles, resources and constraints that are listed above.
    allocator: (value) => value,
  },
);

export function redactEvent(event: Event, hide: Hide): Event {
  return clusterRule(event, hide, {}) as Event;
}

/** Returns the encoded snapshot of the redacted state. */
export function redactState(state: ClusterState, hide: Hide): Uint8Array {
  return encodeSnapshot(clusterRule(state, hide, {}) as ClusterState);
}
