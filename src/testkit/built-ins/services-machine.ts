// A machine that runs the services process: the services and jobs frameworks, with the production code and SDK.

import { diagnoseDeployment } from "../../explain/workloads/deployment.ts";
import { releasedJobs } from "../../frameworks/jobs/api/released-jobs.ts";
import type { RunningJobs } from "../../frameworks/jobs/core/ports.ts";
import { jobsFramework } from "../../frameworks/jobs/framework.ts";
import { JOBS_STORE } from "../../frameworks/jobs/place-task.ts";
import type { ProbeResult } from "../../frameworks/runtime/lease.ts";
import {
  fetchAgents,
  findVolume,
  namespacesFetcher,
  namespacesWaiter,
  removeVolume,
  setVolumeAside,
} from "../../frameworks/runtime/master-queries.ts";
import { FrameworkRuntime } from "../../frameworks/runtime/runtime.ts";
import { Admission } from "../../frameworks/sdk/admission.ts";
import { resolvePlatform } from "../../frameworks/sdk/default-platform.ts";
import { Store } from "../../frameworks/sdk/index.ts";
import type { Platform } from "../../frameworks/sdk/platform.ts";
import { extendTasks } from "../../frameworks/sdk/time-limits.ts";
import type { StateEntry } from "../../frameworks/services/core/state/entries.ts";
import { type ServicesFrameworkOptions, servicesFramework } from "../../frameworks/services/framework.ts";
import type { Services } from "../../frameworks/services/interfaces.ts";
import { placeInstance } from "../../frameworks/services/placement/place-instance.ts";
import { NamespaceCache } from "../../frameworks/shared/caches/namespace-cache.ts";
import { SecretCache } from "../../frameworks/shared/caches/secret-cache.ts";
import { SERVICES_STORE } from "../../frameworks/shared/tasks/secrets.ts";
import type { Clock, Logger, Network, Random } from "../../kernel/ports.ts";
import { FORMAT_VERSION } from "../../state/format.ts";
import { type ClusterEnvironment, Machine } from "../machines/machine.ts";
import { membersOf } from "../machines/master-machine.ts";
import { SimTransport, withPrincipal } from "../machines/sdk-transport.ts";
import { SimulatedSwarm, type SwarmPorts } from "../stacks/swarm.ts";
import type { Incarnation } from "../virtual/event-loop.ts";

const API_PORT = 8080;
/** Timeout for probing the other process. */
const PROBE_MS = 2_000;

export type Runtime = FrameworkRuntime<StateEntry, Services>;

/** What a process gives to its frameworks. */
export interface ProcessPorts {
  readonly masters: readonly string[];
  readonly platform: Platform;
  readonly clock: Clock;
  readonly network: Network;
  readonly logger: Logger;
  readonly namespaces: NamespaceCache;
}

type SwarmParts = Pick<SwarmPorts, "isNeeded" | "logFormat"> & Pick<SwarmPorts["servicesApi"], "request">;

/** The parts that differ between simulations. */
export type ServicesParts = Partial<
  Pick<ServicesFrameworkOptions, "probeTask" | "fetchUsage" | "secrets"> &
    Pick<ServicesFrameworkOptions["scheduler"], "info"> & { readonly swarm: SwarmParts }
>;

export class ServicesMachine extends Machine {
  readonly address: string = `${this.name}:${API_PORT}`;
  readonly #partsOf: (ports: ProcessPorts) => ServicesParts;
  #process: Runtime | null = null;
  #jobs: { readonly core: RunningJobs | undefined } | undefined;
  /** Undefined while the process is down. */
  ports: ProcessPorts | undefined;
  swarm: SimulatedSwarm | undefined;
  secrets: Partial<Pick<SecretCache, "reach" | "ready">> | undefined;

  /** @param partsOf called at each start of the process */
  constructor(
    name: string,
    world: ClusterEnvironment,
    partsOf: (ports: ProcessPorts) => ServicesParts = () => ({}),
  ) {
    super(name, world);
    this.#partsOf = partsOf;
  }

  /** Undefined unless this process is the active one. */
  get services(): Services | undefined {
    return this.#process?.core;
  }

  get jobs(): RunningJobs | undefined {
    return this.#jobs?.core;
  }

  protected run(life: Incarnation, clock: Clock, random: Random): void {
    const network = this.world.network.port(this.name, life);
    const platform = resolvePlatform({ clock, random, connect: () => new SimTransport(network, clock) });
    const masters = membersOf(this.world.options).map(({ apiAddress }) => apiAddress);
    const { address } = this;
    void network.listen(address, (connection) => ({
      onFrame: (frame) => connection.send(frame),
      onClose: () => undefined,
    }));
    const logger = this.logger();
    const namespaces = new NamespaceCache({
      fetch: namespacesFetcher(masters, platform),
      isUnchanged: namespacesWaiter(masters, platform),
      logger,
      clock,
    });
    namespaces.start();
    const ports = { masters, platform, clock, network, logger, namespaces };
    this.ports = ports;
    const store = new Store({
      masters,
      name: SERVICES_STORE,
      platform,
      clientVersion: `0.${FORMAT_VERSION}.0`,
    });
    const {
      info,
      swarm,
      secrets = new SecretCache({ store, clock, logger }),
      probeTask = async () => ({ kind: "failed", error: "the simulation has no probes" }),
      fetchUsage = async () => ({}),
    }: ServicesParts = this.#partsOf(ports);
    this.secrets = secrets;
    const { principal } = this.world.options;
    const scheduler = {
      masters,
      platform: withPrincipal(platform, principal),
      gpus: true,
      info: { ...info, ...(principal && { principal }) },
    };
    const services = servicesFramework({
      logger,
      store,
      scheduler: { ...scheduler, regionAware: true },
      place: placeInstance,
      diagnoseDeployment,
      secrets,
      namespaces,
      probeTask,
      admission: new Admission({ masters, platform }),
      fetchAgents: () => fetchAgents(masters, platform),
      setVolumeAside: (name) => setVolumeAside(masters, platform, name),
      releases: {
        jobs: () => this.#jobs?.core && releasedJobs(this.#jobs.core, secrets.versionOf),
        hasVolume: async (name) => (await findVolume(masters, platform, name)) !== undefined,
        removeVolume: (name, sinceMs) => removeVolume(masters, platform, name, sinceMs),
      },
      fetchUsage,
      fetchPrincipal: async () => principal,
    });
    this.#process = new FrameworkRuntime(services, {
      clock,
      random,
      address,
      logger,
      newId: () => `${this.name}-${random.uint32()}`,
      onException: (error) => void Promise.reject(error),
      probe: (other) => probe(network, clock, other),
    });
    const jobsStore = new Store({ masters, name: JOBS_STORE, platform });
    this.#jobs = this.#process.add(
      jobsFramework({
        store: jobsStore,
        scheduler,
        secrets,
        namespaces,
        extendTasks: (extension) => extendTasks({ masters, platform }, extension),
      }),
    );
    if (swarm !== undefined) this.#addSwarm(this.#process, { ...ports, ...swarm, random });
    this.addFrameworks(this.#process, ports);
    this.#process.start();
  }

  #addSwarm(runtime: Runtime, { request, ...ports }: SwarmParts & Omit<SwarmPorts, "servicesApi">): void {
    this.swarm = new SimulatedSwarm({ ...ports, servicesApi: { services: () => runtime.core, request } });
    runtime.addLeaderTask(this.swarm);
  }

  /** A subclass runs more frameworks in the same process. */
  protected addFrameworks(_runtime: Runtime, _ports: ProcessPorts): void {}

  protected async close(): Promise<void> {
    await this.#process?.stop();
  }

  protected releaseProcess(): void {
    this.#process = null;
    this.#jobs = undefined;
    this.ports = undefined;
    this.swarm = undefined;
    this.secrets = undefined;
  }
}

export function probe(network: Network, clock: Clock, address: string): Promise<ProbeResult> {
  return new Promise((resolve) => {
    const connection = network.dial(address, {
      onFrame: () => end("alive"),
      onClose: (_reason, isRefused) => end(isRefused === true ? "refused" : "timeout"),
    });
    connection.send(new Uint8Array(1));
    const timer = clock.after(PROBE_MS, () => end("timeout"));
    const end = (state: ProbeResult): void => {
      timer.cancel();
      connection.close();
      resolve(state);
    };
  });
}
