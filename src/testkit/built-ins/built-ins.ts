// The services processes of a simulated cluster, and their API. They run only after `start`.

import { LEASE_KEY } from "../../frameworks/runtime/lease.ts";
import { Store } from "../../frameworks/sdk/index.ts";
import type { ServicesApi } from "../../frameworks/services/api/server.ts";
import { IngressController } from "../../frameworks/services/ingress/http/controller.ts";
import { HTTP_INGRESS_STORE } from "../../frameworks/services/ingress/http/records.ts";
import { NO_NAMESPACES } from "../../frameworks/shared/definitions/namespaces.ts";
import { SERVICES_STORE } from "../../frameworks/shared/tasks/secrets.ts";
import type { PeerGuard } from "../../http/local-users/guard.ts";
import type { Logger } from "../../kernel/ports.ts";
import { err } from "../../kernel/result.ts";
import { findBuiltInStore } from "../../state/built-in/principal.ts";
import type { ClusterState } from "../../state/model.ts";
import type { ClusterEnvironment } from "../machines/machine.ts";
import type { Operator } from "../operator.ts";
import type { TaskProbes } from "../task-probes.ts";
import { createLocalApi } from "./local-api.ts";
import { ServicesMachine } from "./services-machine.ts";

/** An active process and a standby. */
const NAMES = ["services1", "services2"];

interface BuiltInsOptions {
  readonly environment: ClusterEnvironment;
  readonly operator: Operator;
  readonly probes: TaskProbes;
  readonly state: () => ClusterState;
  /** Called once, before the processes start. */
  readonly onStart: () => void;
}

export class BuiltIns {
  /** Empty until `start`. */
  machines: readonly ServicesMachine[] = [];
  readonly #options: BuiltInsOptions;
  #hasStacks = false;
  #isListening = false;
  #peerGuard: PeerGuard | undefined;
  #api: ServicesApi | undefined;
  /** The real `host:port` of the API, if it listens. */
  #address: string | undefined;

  constructor(options: BuiltInsOptions) {
    this.#options = options;
  }

  /** The machine on which both frameworks are active. */
  get active(): ServicesMachine | undefined {
    const running = this.machines.filter(
      ({ services, jobs }) => services !== undefined && jobs !== undefined,
    );
    if (running.length < 2) return running[0];
    // A paused or partitioned process does not know that it has lost the lease.
    const lease = findBuiltInStore(this.#options.state(), SERVICES_STORE)?.entries.get(LEASE_KEY);
    return running.find(({ address }) => lease?.value.includes(JSON.stringify(address)));
  }

  /** Like a load balancer, it passes each request to the active process. */
  get api(): ServicesApi {
    this.#api ??= this.#createApi();
    return this.#api;
  }

  /** Does nothing if they have been started before. */
  start(): void {
    if (this.machines.length > 0) return;
    const { environment, probes, state, onStart } = this.#options;
    onStart();
    this.machines = NAMES.map(
      (name) =>
        new ServicesMachine(name, environment, ({ clock }) => ({
          probeTask: probes.forScheduler(name, clock),
          fetchUsage: async (service) => probes.usageOf(service, clock.wallMs()),
          swarm: {
            isNeeded: () => this.#hasStacks,
            logFormat: () => state().format,
            request: (request) => this.api.request(request),
          },
          ...(this.#address !== undefined && { info: { webui_url: `http://${this.#address}` } }),
        })),
    );
    for (const machine of this.machines) machine.start();
  }

  /** From now on, the active process also manages Swarm services. */
  startSwarm(): void {
    this.#hasStacks = true;
    for (const { swarm } of this.machines) swarm?.startIfNeeded();
  }

  /** Serves the API on a free port, which clients learn from the masters. Call it before `start`. */
  async listen(host: string, peerGuard: PeerGuard | undefined): Promise<void> {
    this.#peerGuard = peerGuard;
    this.#isListening = true;
    this.#address = `${host}:${(await this.api.listen(host, 0)).port}`;
  }

  #createApi(): ServicesApi {
    const { operator, environment } = this.#options;
    const cache = () => this.active?.ports?.namespaces;
    const log = (event: string): void => environment.trace.line("services API", event);
    const logger = { debug: log, info: log, warn: log, error: log };
    return createLocalApi({
      ingress: this.#isListening ? this.#startIngress(logger) : undefined,
      ...(this.#peerGuard && { peerGuard: this.#peerGuard }),
      services: () => this.active?.services,
      jobs: () => this.active?.jobs,
      address: () => this.#address,
      namespaces: {
        get current() {
          return cache()?.current ?? NO_NAMESPACES;
        },
        refresh: async () => await cache()?.refresh(),
      },
      secretStore: new Store({ ...operator.connection, name: SERVICES_STORE }),
      awaitSecrets: async (revision) => (await this.active?.secrets?.reach?.(revision)) ?? true,
      clock: operator.connection.platform.clock,
      logger,
    });
  }

  /** A simulation must not reach an ACME server, so every order fails. */
  #startIngress(logger: Logger): IngressController {
    const { connection } = this.#options.operator;
    const refuse = async () => err({ cause: "other", message: "the simulation has no ACME server" } as const);
    const ingress = new IngressController({
      store: new Store({ ...connection, name: HTTP_INGRESS_STORE }),
      services: () => this.active?.services,
      namespaces: () => this.active?.ports?.namespaces.current ?? NO_NAMESPACES,
      secretStore: new Store({ ...connection, name: SERVICES_STORE }),
      issuer: { register: refuse, changeKey: refuse, order: refuse, renewalInfo: refuse, revoke: refuse },
      probe: async () => false,
      isReachable: async () => true,
      clock: connection.platform.clock,
      logger,
    });
    ingress.start();
    return ingress;
  }
}
