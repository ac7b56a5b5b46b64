// Runs the services process: wires the services, jobs, Kubernetes and Docker frameworks to the real clock, network and
// certificates, and starts their REST API.

import { randomUUID } from "node:crypto";
import { resolve } from "node:path";
import { namespaceNameOf } from "../../access/namespaces.ts";
import { pendingReason } from "../../explain/cluster/pending-reason.ts";
import type { Readable, WhyReport } from "../../explain/cluster/why.ts";
import { diagnoseDeployment } from "../../explain/workloads/deployment.ts";
import type { BuilderImages } from "../../frameworks/docker/build/routes.ts";
import { mountDockerRoutes } from "../../frameworks/docker/hosting/certificate-route.ts";
import type { DockerListeners } from "../../frameworks/docker/hosting/docker-api.ts";
import { releasedJobs } from "../../frameworks/jobs/api/released-jobs.ts";
import { mountJobRoutes } from "../../frameworks/jobs/api/routes.ts";
import { jobSecrets } from "../../frameworks/jobs/api/secrets.ts";
import { jobWorkloads, withWriterCheck } from "../../frameworks/jobs/api/writers.ts";
import type { RunningJobs } from "../../frameworks/jobs/core/ports.ts";
import { jobsFramework } from "../../frameworks/jobs/framework.ts";
import { measuredJobs } from "../../frameworks/jobs/metrics.ts";
import { JOBS_STORE } from "../../frameworks/jobs/place-task.ts";
import { mountKubernetesRoutes } from "../../frameworks/kubernetes/api/routes.ts";
import { Clusters } from "../../frameworks/kubernetes/hosting/clusters.ts";
import { withGateway } from "../../frameworks/kubernetes/hosting/gateway.ts";
import {
  fetchAgents,
  fetchPodSandboxes,
  fetchPrincipal,
  fetchTaskUsage,
  fetchWhy,
  findVolume,
  namespacesFetcher,
  namespacesWaiter,
  removeVolume,
  setVolumeAside,
} from "../../frameworks/runtime/master-queries.ts";
import { createProbe, followingElections } from "../../frameworks/runtime/probe.ts";
import { FrameworkRuntime } from "../../frameworks/runtime/runtime.ts";
import { Admission } from "../../frameworks/sdk/admission.ts";
import { connectToAgents } from "../../frameworks/sdk/agent/index.ts";
import { resolvePlatform } from "../../frameworks/sdk/default-platform.ts";
import { Store } from "../../frameworks/sdk/index.ts";
import { extendTasks } from "../../frameworks/sdk/time-limits.ts";
import { mountAccessLogRoutes } from "../../frameworks/services/api/access-log-route.ts";
import { createServicesApi, type ServicesApi } from "../../frameworks/services/api/server.ts";
import { createProber } from "../../frameworks/services/checks/prober.ts";
import type { DefinitionSettings } from "../../frameworks/services/definitions/index.ts";
import { servicesFramework } from "../../frameworks/services/framework.ts";
import { createHostProbe } from "../../frameworks/services/ingress/acme/host-probe.ts";
import { createIssuer } from "../../frameworks/services/ingress/acme/issuer.ts";
import { IngressController } from "../../frameworks/services/ingress/http/controller.ts";
import { HTTP_INGRESS_STORE } from "../../frameworks/services/ingress/http/records.ts";
import { agentAddressOf, responds } from "../../frameworks/services/ingress/traefik/machine-probes.ts";
import type { Leadership } from "../../frameworks/services/interfaces.ts";
import { measuredServices } from "../../frameworks/services/metrics.ts";
import { placeInstance } from "../../frameworks/services/placement/place-instance.ts";
import { Gate } from "../../frameworks/shared/auth/gate.ts";
import { createMasterAuthorizer } from "../../frameworks/shared/auth/master-authorizer.ts";
import { NamespaceCache } from "../../frameworks/shared/caches/namespace-cache.ts";
import { SecretCache } from "../../frameworks/shared/caches/secret-cache.ts";
import {
  LOAD_BALANCER_PORTS_DEFAULT,
  PUBLISHED_PORTS_DEFAULT,
} from "../../frameworks/shared/definitions/published-ports.ts";
import { mountMetricsRoutes } from "../../frameworks/shared/metrics/routes.ts";
import { SERVICES_STORE } from "../../frameworks/shared/tasks/secrets.ts";
import { trustFromEnvironment, withoutCertificate } from "../../http/client.ts";
import { createPeerGuard } from "../../http/local-users/guard.ts";
import type { AllowedHost } from "../../http/origin-guard.ts";
import { createFetch } from "../../http/outgoing/fetch.ts";
import type { Verbosity } from "../../http/verbosity.ts";
import { formatAddress } from "../../kernel/address.ts";
import type { Logger } from "../../kernel/ports.ts";
import { ServicesStore } from "../../migrations/host/services-store.ts";
import type { PortRange } from "../../placement/resources/ports.ts";
import { reachableHost } from "../net/reachable-host.ts";
import { nodeClock } from "../node/clock.ts";
import { nodeRandom } from "../node/random.ts";
import { type ApiTls, openApiTls } from "../tls/api-tls.ts";
import { buildVersion } from "../version.ts";

const REMEDY = "Enable authentication on the masters, or start it with --insecure-api to serve everyone";

export interface ServicesConfig {
  /** `host:port` of any or all masters. */
  readonly masters: readonly string[];
  /** The allowed features and the defaults of service definitions. */
  readonly definitions: DefinitionSettings;
  readonly listenHost: string;
  readonly port: number;
  /** The host name advertised to other processes and in the web UI. Derived from `listenHost` if omitted. */
  readonly advertisedHost?: string;
  /** Docker's Engine API is not served if omitted. */
  readonly docker?: DockerListeners & { readonly builderImages: BuilderImages };
  /** The host ports that Docker's containers and Kubernetes' load balancers may publish. */
  readonly publishedPorts?: readonly PortRange[] | undefined;
  /** With it, Docker's published ports stay open while this process restarts. */
  readonly runtimeDirectory?: string | undefined;
  readonly apiTls: ApiTls;
  /** See `--insecure-api`. */
  readonly insecureApi: boolean;
  readonly allowedHosts: readonly AllowedHost[];
  readonly verbosity: Verbosity;
  readonly logger: Logger;
}

export interface RunningServices {
  /** `host:port` of the API. */
  readonly address: string;
  /** Apps and pods keep running. */
  stop(): Promise<void>;
}

/** @throws Error if the port is in use */
export async function runServices(config: ServicesConfig): Promise<RunningServices> {
  const { masters, logger, definitions, publishedPorts = PUBLISHED_PORTS_DEFAULT } = config;
  const trust = trustFromEnvironment();
  const tls = await openApiTls(config.apiTls, logger);
  let leadership: Leadership = { now: () => ({}), abdicate: () => undefined };
  let jobs: { readonly core: RunningJobs | undefined } | undefined;
  const platform = resolvePlatform();
  const version = buildVersion();
  const store = new ServicesStore({ masters, name: SERVICES_STORE, clientVersion: version });
  const namespaces = new NamespaceCache({
    fetch: namespacesFetcher(masters, platform),
    isUnchanged: namespacesWaiter(masters, platform),
    clock: nodeClock,
    logger,
  });
  const random = nodeRandom();
  const authorizer = createMasterAuthorizer(platform, masters);
  const gate = new Gate(authorizer, nodeClock);
  const kubernetes = new Clusters({
    masters,
    platform,
    clock: nodeClock,
    random,
    logger,
    gateway: () => address,
    publishedPorts: config.publishedPorts ?? LOAD_BALANCER_PORTS_DEFAULT,
    ownPorts: () => [
      config.docker?.port ?? 0,
      ...[address, ...masters].map((each) => Number(each.split(":").at(-1))),
    ],
    isCurrent: () => gate.isCurrent(),
    isRevoked: (holder, path) => gate.isRevoked(holder, path),
    explainDemand: async (framework, demand, role) =>
      explainDemand(await fetchWhy(masters, platform, demand, namespaceNameOf(role)), framework),
  });
  const advertisedHost = config.advertisedHost ?? reachableHost(config.listenHost);
  const { listenHost: host, runtimeDirectory: directory } = config;
  const docker =
    config.docker &&
    (await (
      await import("./docker-hosting.ts")
    ).hostDocker({
      masters,
      platform,
      logger,
      namespaces,
      authorizer,
      advertisedHost,
      servicesApi: { services: () => api.services(), request: (request) => api.request(request) },
      listeners: config.docker,
      builderImages: config.docker.builderImages,
      publishedPorts,
      listenHost: config.listenHost,
      tlsFiles: tls?.files,
      portProxy: directory
        ? { directory: resolve(directory, "port-proxy"), daemonAddress: { host, port: config.port } }
        : undefined,
    }));
  const workloads = () => {
    const core = leadership.now().services;
    return {
      service: core && measuredServices(core.state(), nodeClock.wallMs()),
      job: jobs?.core && measuredJobs(jobs.core.state(), nodeClock.wallMs()),
      ...(docker && { container: docker.workloads() }),
    };
  };
  const sources = {
    workloads,
    isLeader: () => leadership.now().isLeader === true,
    agents: () => fetchAgents(masters, platform),
  };
  const ingress: IngressController = new IngressController({
    store: new Store({ masters, name: HTTP_INGRESS_STORE }),
    services: () => leadership.now().services,
    namespaces: () => namespaces.current,
    secretStore: store,
    issuer: createIssuer((tls) => createFetch(process.env, tls), nodeClock),
    probe: createHostProbe(createFetch(process.env)),
    isReachable: (machine) => responds(agentAddressOf(machine)),
    clock: nodeClock,
    logger,
  });
  const accessLog = {
    services: () => leadership.now().services,
    sandboxes: (frameworkId: string) => fetchPodSandboxes(masters, platform, frameworkId),
    agents: connectToAgents({ masters, platform }),
  };
  const api: ServicesApi = createServicesApi({
    ingress,
    otherWorkloads: jobWorkloads(() => jobs?.core),
    otherRoutes: [
      ...mountJobRoutes(() => withWriterCheck(jobs?.core, api, () => namespaces.current)),
      ...mountKubernetesRoutes(() => (kubernetes.isStarted ? kubernetes : undefined), nodeClock),
      ...mountDockerRoutes(docker?.api),
      ...mountMetricsRoutes(sources, nodeClock),
      ...mountAccessLogRoutes(accessLog, nodeClock),
    ],
    namespaces,
    secretStore: store,
    awaitSecrets: (revision) => secrets.reach(revision),
    jobSecrets: jobSecrets(() => jobs?.core),
    leadership: { now: () => leadership.now(), abdicate: () => leadership.abdicate() },
    settings: definitions,
    serverInfo: { version, masters },
    clock: nodeClock,
    logger,
    authorizer,
    peerGuard: config.insecureApi ? undefined : createPeerGuard("This services process", REMEDY),
    trust: tls === null ? null : (trust ?? {}),
    tls: withGateway(docker?.api.sharePort(tls?.port) ?? tls?.port, kubernetes),
    allowedHosts: config.allowedHosts,
    verbosity: config.verbosity,
  });
  const address: string = formatAddress({ host: advertisedHost, port: await listen(api, config) });
  const scheme = tls === null ? "http" : "https";
  namespaces.start();
  const stopped = new AbortController();
  const secrets = new SecretCache({
    store,
    clock: nodeClock,
    logger,
  });
  const scheduler = {
    masters,
    gpus: true,
    info: { webui_url: `${scheme}://${address}` },
  };
  const services = servicesFramework({
    store,
    scheduler: { ...scheduler, regionAware: true },
    logger,
    secrets,
    namespaces,
    place: placeInstance,
    diagnoseDeployment,
    probeTask: createProber(),
    admission: new Admission({ masters, platform }),
    fetchAgents: () => fetchAgents(masters, platform),
    setVolumeAside: (name) => setVolumeAside(masters, platform, name),
    releases: {
      jobs: () => jobs?.core && releasedJobs(jobs.core, secrets.versionOf),
      hasVolume: async (name) => (await findVolume(masters, platform, name)) !== undefined,
      removeVolume: (name, sinceMs) => removeVolume(masters, platform, name, sinceMs),
    },
    fetchUsage: (service, agentIds) => fetchTaskUsage(masters, platform, service, agentIds),
    fetchPrincipal: () => fetchPrincipal(masters, platform),
  });
  const runtime = new FrameworkRuntime(services, {
    clock: nodeClock,
    random,
    logger,
    address,
    hasOtherWriters: true,
    newId: randomUUID,
    probe: followingElections(
      createProbe(tls === null ? null : withoutCertificate(trust)),
      masters,
      platform.clock,
    ),
  });
  jobs = runtime.add(
    jobsFramework({
      store: new Store({ masters, name: JOBS_STORE }),
      scheduler,
      secrets,
      namespaces,
      extendTasks: (extension) => extendTasks({ masters, platform }, extension),
    }),
  );
  leadership = {
    now: () => ({ isLeader: runtime.isLeader, services: runtime.core, address: runtime.leader }),
    abdicate: () => runtime.abdicate(),
  };
  runtime.addLeaderTask(kubernetes);
  await docker?.start(runtime, scheduler, address);
  kubernetes.open();
  runtime.start();
  ingress.start();
  logger.info("services started", { api: address });
  return {
    address,
    async stop() {
      stopped.abort();
      docker?.stop();
      kubernetes.close();
      ingress.stop();
      secrets.stop();
      namespaces.stop();
      await runtime.stop();
      await api.close();
    },
  };
}

/** @returns the bound port */
async function listen(api: ServicesApi, { listenHost, port }: ServicesConfig): Promise<number> {
  try {
    return (await api.listen(listenHost, port)).port;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    throw new Error(`port ${port} for the services API is in use; choose another with --port`);
  }
}

async function explainDemand(reports: readonly unknown[], framework: string): Promise<string | undefined> {
  const report = (reports as readonly Readable<WhyReport>[]).find(
    (each) => each.framework.name === framework && !each.framework.isNamesake,
  );
  return report && pendingReason(report);
}
