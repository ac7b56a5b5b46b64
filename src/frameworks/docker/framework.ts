// Plugs the Docker framework into the framework runtime.

import { setMaxListeners } from "node:events";
import type { Logger } from "../../kernel/ports.ts";
import type { UserRequest } from "../../kernel/user-request.ts";
import { followAgentAddresses } from "../runtime/agent-addresses.ts";
import { Claims } from "../runtime/claims.ts";
import type { RuntimePorts } from "../runtime/core.ts";
import { fetchAgents } from "../runtime/master-queries.ts";
import type { BuiltInFramework, Recovered, Term } from "../runtime/runner.ts";
import type { SchedulerSettings } from "../runtime/scheduler.ts";
import { type AgentClient, connectToAgents } from "../sdk/agent/index.ts";
import type { KeyStore, Platform, StoreEntry } from "../sdk/index.ts";
import type { LocalServicesApi } from "../services/public.ts";
import type { NamespaceCache } from "../shared/caches/namespace-cache.ts";
import { assemble } from "./assemble.ts";
import { DockerCore } from "./core/core.ts";
import type { Home, Notification } from "./core/model.ts";
import { followSuccessors, updateAgentAddresses } from "./core/moved-agents.ts";
import { type Entry, parseStore } from "./core/store-entries.ts";
import type { Engine, EngineBase } from "./engine.ts";
import { createEventLog } from "./events/event-log.ts";
import { ContainerView } from "./lifecycle/container-view.ts";
import { DockerContainers } from "./lifecycle/containers.ts";
import { movedLayerHandler } from "./lifecycle/moved-layers.ts";
import { OrphanedLayers } from "./lifecycle/orphaned-layers.ts";
import { type DiagnoseDemand, overdueStartHandler } from "./lifecycle/overdue-starts.ts";
import { taskBuilder } from "./lifecycle/task-builder.ts";
import type { OpenClaims, Publishing } from "./ports/ports.ts";
import { DOCKER_RECORDS, dockerOwnership, encodeEntry } from "./records/layout.ts";
import type { ServeConnection } from "./socket/sockets.ts";
import { cachedAgents, successorsIn } from "./state/agents.ts";
import { openTables } from "./state/tables.ts";
import { withRestoredVersions } from "./swarm/restored-versions.ts";

export const DOCKER_STORE = "docker";
export const DOCKER_FRAMEWORK = "docker";

export interface DockerFrameworkOptions {
  readonly store: KeyStore;
  readonly scheduler: Omit<SchedulerSettings, "name">;
  readonly masters: readonly string[];
  readonly platform: Platform;
  readonly logger: Logger;
  readonly namespaces: NamespaceCache;
  readonly publishing: Publishing;
  readonly servicesApi: LocalServicesApi;
  readonly diagnoseDemand: DiagnoseDemand;
  readonly serveSocket: ServeConnection;
  /** Default: a client that uses HTTP. */
  readonly agentClient?: AgentClient;
}

export function dockerFramework(options: DockerFrameworkOptions): BuiltInFramework<Entry, Engine> {
  const { masters, platform, agentClient = connectToAgents({ masters, platform }) } = options;
  return {
    store: options.store,
    scheduler: { ...options.scheduler, name: DOCKER_FRAMEWORK },
    records: DOCKER_RECORDS,
    ownership: dockerOwnership,
    encode: encodeEntry,
    async recover(entries, ports, term) {
      await options.namespaces.ready;
      // Before the core learns that a container's agent is gone, and gives up its layer.
      const agents = entries.length === 0 ? [] : await fetchAgents(masters, platform).catch(() => []);
      return startTerm(options, agentClient, entries, ports, term, successorsIn(agents));
    },
  };
}

function startTerm(
  options: DockerFrameworkOptions,
  agentClient: AgentClient,
  entries: readonly StoreEntry[],
  ports: RuntimePorts<Entry>,
  { orphans, adoptOrphans, fail }: Term,
  successors: ReadonlyMap<string, Home>,
): Recovered<Engine> {
  const { masters, platform, logger, namespaces } = options;
  const { clock, random } = ports;
  const term = new AbortController();
  setMaxListeners(0, term.signal);
  const stored = parseStore(entries);
  const core = new DockerCore({ ...ports, builder: taskBuilder, notify }, stored);
  const view = new ContainerView(stored.containers, logger);
  const write = (entry: Entry, request?: UserRequest) =>
    core.run(({ writes }) => void writes.push(entry), request);
  // A failed write ends the term.
  const tables = withRestoredVersions(
    entries,
    ports.restore,
    (entry) => void write(entry).catch(() => undefined),
  );
  const base: EngineBase = {
    masters,
    platform,
    clock,
    random,
    logger,
    namespaces,
    agentClient,
    servicesApi: options.servicesApi,
    events: createEventLog(clock),
    agents: cachedAgents(() => fetchAgents(masters, platform), clock),
    signal: term.signal,
    quarantine: ports.quarantine,
    makeRoom: (namespace) => core.makeRoom(namespace),
    checkRoom: (namespace) => core.checkRoom(namespace),
    frameworkId: () => core.state.frameworkId,
    table: openTables(DOCKER_RECORDS, tables, write),
    orphans,
    adoptOrphans,
    fail,
  };
  const orphanedLayers = new OrphanedLayers(base, core);
  const onMovedLayer = movedLayerHandler(base, core);
  const onOverdue = overdueStartHandler(core, options.diagnoseDemand);
  const unfollow = followAgentAddresses({
    clock,
    isNeeded: () => view.all().some(({ runs }) => runs.length > 0),
    fetchAgents: () => fetchAgents(masters, platform),
    update: (addresses) => core.run((step) => updateAgentAddresses(step, addresses)),
  });
  // A failed write ends the term.
  if (successors.size > 0) core.run((step) => followSuccessors(step, successors)).catch(() => undefined);
  function notify(notification: Notification): void {
    if (notification.kind === "changed") view.apply(notification.before, notification.after);
    else if (notification.kind === "event") base.events.emit(notification.event);
    else if (notification.kind === "orphaned-layer") orphanedLayers.add(notification.leftover);
    else if (notification.kind === "moved-layer") onMovedLayer(notification.id).catch(() => undefined);
    else onOverdue(notification).catch(() => undefined);
  }
  const unwatch = namespaces.watch(({ policies }) => core.state.offerControl.onNamespaces(policies));
  const openClaims: OpenClaims = (inUse) => {
    const hasNamespaces = () => namespaces.current.policies.size > 0;
    const claims = new Claims({ store: options.store, stored: entries, clock, logger, hasNamespaces, inUse });
    term.signal.addEventListener("abort", () => claims.stop());
    return claims;
  };
  return {
    core: assemble(
      base,
      options.publishing,
      (engine) => new DockerContainers(engine, core, view),
      openClaims,
      options.serveSocket,
    ),
    roles: core.state.offerControl.roles,
    handle: (input) => core.handle(input),
    adopter: core.adopter,
    needsVolumes: () => core.needsVolumes(),
    demand: (volumes) => core.demand(volumes),
    budgets: () => core.budgets(),
    stop(cause) {
      unwatch();
      unfollow();
      core.stop(cause);
      term.abort();
    },
  };
}
