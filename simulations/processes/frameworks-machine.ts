// Adds Docker and Kubernetes to the simulated services process.
import type { Engine } from "../../src/frameworks/docker/engine.ts";
import { DOCKER_STORE, dockerFramework } from "../../src/frameworks/docker/framework.ts";
import { PortForwarder } from "../../src/frameworks/docker/ports/forwarder.ts";
import type { ClusterSpec } from "../../src/frameworks/kubernetes/model.ts";
import { AgentClient } from "../../src/frameworks/sdk/agent/client.ts";
import { Store } from "../../src/frameworks/sdk/index.ts";
import {
  type ProcessPorts,
  type Runtime,
  ServicesMachine,
} from "../../src/testkit/built-ins/services-machine.ts";
import type { ClusterEnvironment } from "../../src/testkit/machines/machine.ts";
import type { TaskProbes } from "../../src/testkit/task-probes.ts";
import type { ApiServer } from "../actors/kubernetes/api-server.ts";
import { type SimDriver, simulatedKubernetes } from "./kubernetes-machine.ts";

const NO_SECRETS = { find: () => undefined, versionOf: () => undefined, ready: Promise.resolve() };

const unsupported = () => Promise.reject(new Error("not supported in a simulation"));

/** Simulated agents have no HTTP API and no layers. Docker kills a container through the masters instead. */
class NoAgentClient extends AgentClient {
  override open = unsupported;

  override async json<Response>(_agent: string, { method }: { readonly method?: string }): Promise<Response> {
    return method === "DELETE" ? (undefined as Response) : await unsupported();
  }
}

/** The frameworks that run beside the services and the jobs, and what responds to the services' health checks. */
interface Hosted {
  readonly probes: TaskProbes;
  readonly hasDocker: boolean;
  readonly kubernetes: { readonly api: ApiServer; spec(): ClusterSpec } | undefined;
}

export class FrameworksMachine extends ServicesMachine {
  readonly #hosted: Hosted;
  #docker: { readonly core: Engine | undefined } | undefined;
  #kubernetes: { readonly core: SimDriver | undefined } | undefined;

  constructor(name: string, world: ClusterEnvironment, hosted: Hosted) {
    super(name, world, ({ clock }) => ({
      secrets: NO_SECRETS,
      probeTask: hosted.probes.forScheduler(name, clock),
    }));
    this.#hosted = hosted;
  }

  get kubernetes(): SimDriver | undefined {
    return this.#kubernetes?.core;
  }

  get docker(): Engine | undefined {
    return this.#docker?.core;
  }

  protected override addFrameworks(runtime: Runtime, ports: ProcessPorts): void {
    const { masters, platform, logger } = ports;
    const forwarder = new PortForwarder({ dial: unsupported, clock: platform.clock, logger });
    const { hasDocker, kubernetes } = this.#hosted;
    if (hasDocker)
      this.#docker = runtime.add(
        dockerFramework({
          scheduler: { masters, platform, gpus: true },
          ...ports,
          store: new Store({ masters, name: DOCKER_STORE, platform }),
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
    this.#docker = undefined;
    this.#kubernetes = undefined;
  }
}
