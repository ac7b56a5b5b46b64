// A machine that runs `tepui services`: all frameworks in one process, under one lease.
import type { Engine } from "../../src/frameworks/docker/engine.ts";
import { DOCKER_STORE, dockerFramework } from "../../src/frameworks/docker/framework.ts";
import { PortForwarder } from "../../src/frameworks/docker/ports/forwarder.ts";
import type { RunningJobs } from "../../src/frameworks/jobs/core/ports.ts";
import { jobsFramework } from "../../src/frameworks/jobs/framework.ts";
import type { ClusterSpec } from "../../src/frameworks/kubernetes/model.ts";
import { namespacesFetcher } from "../../src/frameworks/runtime/master-queries.ts";
import { AgentClient } from "../../src/frameworks/sdk/agent/client.ts";
import { Store } from "../../src/frameworks/sdk/index.ts";
import { NamespaceCache } from "../../src/frameworks/shared/caches/namespace-cache.ts";
import type { ClusterEnvironment } from "../../src/testkit/machines/machine.ts";
import type { ApiServer } from "../actors/kubernetes/api-server.ts";
import { type SimDriver, simulatedKubernetes } from "./kubernetes-machine.ts";
import { NO_SECRETS, type ProcessPorts, type Runtime, ServicesMachine } from "./services-machine.ts";

export const JOBS = "jobs";

const unsupported = () => Promise.reject(new Error("not supported in a simulation"));

/** Simulated agents have no HTTP API and no layers. Docker kills a container through the masters instead. */
class NoAgentClient extends AgentClient {
  override open = unsupported;

  override async json<Response>(_agent: string, { method }: { readonly method?: string }): Promise<Response> {
    return method === "DELETE" ? (undefined as Response) : await unsupported();
  }
}

/** The frameworks that run beside the services and the jobs. */
interface Hosted {
  readonly hasDocker: boolean;
  readonly kubernetes: { readonly api: ApiServer; spec(): ClusterSpec } | undefined;
}

export class FrameworksMachine extends ServicesMachine {
  readonly #hosted: Hosted;
  #namespaces: NamespaceCache | undefined;
  #jobs: { readonly core: RunningJobs | undefined } | undefined;
  #docker: { readonly core: Engine | undefined } | undefined;
  #kubernetes: { readonly core: SimDriver | undefined } | undefined;

  constructor(name: string, world: ClusterEnvironment, hosted: Hosted) {
    super(name, world);
    this.#hosted = hosted;
  }

  get kubernetes(): SimDriver | undefined {
    return this.#kubernetes?.core;
  }

  get namespaces(): NamespaceCache["current"] | undefined {
    return this.#namespaces?.current;
  }

  get jobs(): RunningJobs | undefined {
    return this.#jobs?.core;
  }

  get docker(): Engine | undefined {
    return this.#docker?.core;
  }

  protected override openNamespaces({ masters, platform, clock, logger }: ProcessPorts): NamespaceCache {
    if (this.#namespaces !== undefined) return this.#namespaces;
    const fetch = namespacesFetcher(masters, platform);
    this.#namespaces = new NamespaceCache({ fetch, logger, clock });
    this.#namespaces.start();
    return this.#namespaces;
  }

  protected override addFrameworks(runtime: Runtime, ports: ProcessPorts): void {
    const { masters, platform, logger } = ports;
    const common = { scheduler: { masters, platform, gpus: true }, namespaces: this.openNamespaces(ports) };
    const storeOf = (name: string) => new Store({ masters, name, platform });
    const forwarder = new PortForwarder({ dial: unsupported, clock: platform.clock, logger });
    this.#jobs = runtime.add(jobsFramework({ ...common, store: storeOf(JOBS), secrets: NO_SECRETS }));
    const { hasDocker, kubernetes } = this.#hosted;
    if (hasDocker)
      this.#docker = runtime.add(
        dockerFramework({
          ...common,
          ...ports,
          store: storeOf(DOCKER_STORE),
          publishing: { forwarder, allowed: [], ownPorts: async () => [] },
          servicesApi: { services: () => undefined, request: unsupported },
          // Simulated masters do not serve `tepui why`, so a start waits even if it can never fit.
          diagnoseDemand: async () => ({ lacksRoom: true }),
          serveSocket: (socket) => socket.destroy(),
          agentClient: new NoAgentClient(null, unsupported),
        }),
      );
    if (kubernetes === undefined) return;
    this.#kubernetes = runtime.add(
      simulatedKubernetes({ ...ports, ...kubernetes, host: this.name, newThread: () => this.thread() }),
    );
  }

  protected override releaseProcess(): void {
    super.releaseProcess();
    this.#namespaces = undefined;
    this.#jobs = undefined;
    this.#docker = undefined;
    this.#kubernetes = undefined;
  }
}
