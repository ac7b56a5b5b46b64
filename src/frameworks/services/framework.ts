// Plugs the services core into the framework runtime, and runs health checks during each term.

import { RELEASES_SINCE } from "../../contract/calls/releases.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import type { Logger } from "../../kernel/ports.ts";
import { followAgentAddresses } from "../runtime/agent-addresses.ts";
import { Claims } from "../runtime/claims.ts";
import type { ListedAgent } from "../runtime/master-queries.ts";
import type { BuiltInFramework } from "../runtime/runner.ts";
import type { SchedulerSettings } from "../runtime/scheduler.ts";
import type { Admission, KeyStore } from "../sdk/index.ts";
import type { NamespaceCache } from "../shared/caches/namespace-cache.ts";
import type { SecretCache } from "../shared/caches/secret-cache.ts";
import { createAgentProber } from "./checks/agent-probes.ts";
import { Checker } from "./checks/checker.ts";
import type { Prober } from "./checks/prober.ts";
import type { CorePorts } from "./core/ports.ts";
import { startServices } from "./core/start.ts";
import type { StateEntry } from "./core/state/entries.ts";
import { claimsInUse } from "./discovery/claims.ts";
import type { PlaceInstance, Services } from "./interfaces.ts";
import { replacementChecker } from "./placement/admission.ts";
import { knownAgentsOf } from "./placement/listed-agents.ts";
import { withPolicyCheck } from "./placement/policy.ts";
import { decodeEntries, encodeEntry, inflate } from "./store/codec.ts";
import { quarantinedPorts, SERVICES_OWNERSHIP } from "./store/ownership.ts";
import { SERVICES_RECORDS } from "./store/records.ts";
import { pollUsage, type UsagePollerOptions } from "./usage-poller.ts";

/** Mesos-DNS and load balancers look for this name. */
const FRAMEWORK_NAME = "marathon";

export interface ServicesFrameworkOptions
  extends Pick<CorePorts, "diagnoseDeployment" | "setVolumeAside" | "releases"> {
  readonly store: KeyStore;
  readonly scheduler: Omit<SchedulerSettings, "name">;
  readonly logger: Logger;
  readonly place: PlaceInstance;
  readonly secrets: Pick<SecretCache, "find" | "versionOf" | "ready"> & Partial<Pick<SecretCache, "watch">>;
  readonly namespaces: Pick<NamespaceCache, "ready" | "watch" | "current">;
  /** Sends one probe of a health or readiness check. */
  readonly probeTask: Prober;
  /** Reservations must name the principal. Undefined if authentication is off. */
  readonly fetchPrincipal: () => Promise<string | undefined>;
  readonly admission: Pick<Admission, "check" | "probe">;
  readonly fetchAgents: () => Promise<readonly ListedAgent[]>;
  readonly fetchUsage: UsagePollerOptions["fetchUsage"];
}

export function servicesFramework(options: ServicesFrameworkOptions): BuiltInFramework<StateEntry, Services> {
  const { store, logger, secrets, namespaces, probeTask } = options;
  const place = withPolicyCheck(options.place, () => namespaces.current);
  const checkReplacement = replacementChecker(options.admission, secrets.find);
  let format = 0;
  const releases: Services["releases"] = options.releases && {
    jobs: options.releases.jobs,
    hasVolume: options.releases.hasVolume,
    secretVersion: secrets.versionOf,
    async isSupported() {
      if (format < RELEASES_SINCE) format = (await store.logFormat?.().catch(() => 0)) ?? 0;
      return format >= RELEASES_SINCE;
    },
  };
  return {
    store,
    scheduler: { ...options.scheduler, name: FRAMEWORK_NAME },
    records: SERVICES_RECORDS,
    inflate,
    ownership: () => SERVICES_OWNERSHIP,
    encode: encodeEntry,
    async recover(stored, ports) {
      // A restore may have lowered it. Reading it now keeps a later outage of the masters from looking like an old format.
      format = (await (releases && store.logFormat?.())) ?? 0;
      const [principal] = await Promise.all([options.fetchPrincipal(), secrets.ready, namespaces.ready]);
      const services = startServices(
        {
          ...ports,
          place,
          reservedPorts: quarantinedPorts(ports.quarantine),
          checkReplacement,
          diagnoseDeployment: options.diagnoseDeployment,
          setVolumeAside: options.setVolumeAside,
          releases: options.releases,
          secret: secrets.find,
          secretVersion: secrets.versionOf,
          namespaces: namespaces.current,
          ...(principal === undefined ? {} : { principal }),
        },
        decodeEntries(stored),
      );
      const checker = new Checker({
        services,
        clock: ports.clock,
        random: ports.random,
        prober: probeTask,
        agentProber: createAgentProber(options.admission, ports.random, () => services.state().frameworkId),
        namespaces: () => namespaces.current,
        logger,
        report: (result) => void services.handle(result).catch(() => undefined),
      });
      const claims = new Claims({
        store,
        stored,
        logger,
        clock: ports.clock,
        hasNamespaces: () => namespaces.current.policies.size > 0,
        inUse: () => claimsInUse(services.state()),
      });
      void claims.sync();
      const unlisten = services.listen(({ eventType }) => {
        if (eventType === "deployment_success" || eventType === "deployment_failed") void claims.sync();
      });
      const unwatch = namespaces.watch((next) => {
        void services.handle({ kind: "namespaces", namespaces: next }).catch(() => undefined);
        void claims.sync();
      });
      const pinStored = () => void services.handle({ kind: "secrets" }).catch(() => undefined);
      const unwatchSecrets = secrets.watch?.(pinStored);
      pinStored();
      const putAgents = (listed: readonly ListedAgent[]) =>
        services.handle({ kind: "agents", agents: knownAgentsOf(listed) });
      const refreshAgents = async () => await putAgents(await options.fetchAgents());
      void refreshAgents().catch(() => undefined);
      const unfollow = followAgentAddresses({
        clock: ports.clock,
        // The first deployment must know the agents too, to spread over them.
        isNeeded: () => true,
        fetchAgents: options.fetchAgents,
        update(all, listed) {
          const hosts = [...all].map(([id, { host }]) => [id, host] as const);
          const addresses = new Map(hosts.filter(([, host]) => ipVersionOf(host) !== null));
          return Promise.all([services.handle({ kind: "agent-addresses", addresses }), putAgents(listed)]);
        },
      });
      const stopPolling = pollUsage({
        services,
        clock: ports.clock,
        namespaces: () => namespaces.current,
        fetchUsage: options.fetchUsage,
      });
      const roles = [...services.state().desired.specs.values()].map(({ definition }) => definition.role);
      return {
        core: Object.assign(services, { claims, releases, refreshAgents, quarantine: ports.quarantine }),
        roles: [...new Set(["*", ...roles])],
        handle: (input) => services.handle(input),
        adopter: services.adopter,
        skipsStarting: true,
        needsVolumes: () => services.needsVolumes(),
        demand: () => services.demand(),
        budgets: () => services.budgets(),
        stop(cause) {
          unwatch();
          unwatchSecrets?.();
          unlisten();
          claims.stop();
          unfollow();
          stopPolling();
          checker.stop();
          services.stop(cause);
        },
      };
    },
  };
}
