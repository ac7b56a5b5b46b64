// A machine that runs the services framework, with the production code and SDK. Sockets, clock and randomness are
// simulated; network health checks are disabled.

import type { ProbeResult } from "../../src/frameworks/runtime/lease.ts";
import { fetchAgents } from "../../src/frameworks/runtime/master-queries.ts";
import { FrameworkRuntime } from "../../src/frameworks/runtime/runtime.ts";
import { Admission } from "../../src/frameworks/sdk/admission.ts";
import { resolvePlatform } from "../../src/frameworks/sdk/default-platform.ts";
import { Store } from "../../src/frameworks/sdk/index.ts";
import type { Platform } from "../../src/frameworks/sdk/platform.ts";
import { changeIfReplaceable } from "../../src/frameworks/services/api/guards/replacements.ts";
import type { StateEntry } from "../../src/frameworks/services/core/state/entries.ts";
import { changeApp, defaultSettings } from "../../src/frameworks/services/definitions/index.ts";
import { type ServicesFrameworkOptions, servicesFramework } from "../../src/frameworks/services/framework.ts";
import type { Services } from "../../src/frameworks/services/interfaces.ts";
import { placeInstance } from "../../src/frameworks/services/placement/place-instance.ts";
import { NO_NAMESPACES } from "../../src/frameworks/shared/definitions/namespaces.ts";
import type { Clock, Logger, Network, Random } from "../../src/kernel/ports.ts";
import { Machine } from "../../src/testkit/machines/machine.ts";
import { membersOf } from "../../src/testkit/machines/master-machine.ts";
import { SimTransport } from "../../src/testkit/machines/sdk-transport.ts";
import type { Incarnation } from "../../src/testkit/virtual/event-loop.ts";

export const STORE_NAME = "marathon";
export const NO_SECRETS = { find: () => undefined, ready: Promise.resolve() };
const FEATURES = new Set([...defaultSettings.features, "gpu_resources" as const]);
const NO_HISTORY = { spec: () => undefined, desiredState: () => undefined };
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
}

export class ServicesMachine extends Machine {
  #process: Runtime | null = null;
  #ports: ProcessPorts | undefined;

  /** Undefined unless this process is the active one. */
  get services(): Services | undefined {
    return this.#process?.core;
  }

  /** Creates or replaces an app, as `PUT /v2/apps/ID` does. @throws Error unless this process is the active one */
  async putApp(id: string, definition: object, force: boolean) {
    const [{ services }, ports] = [this, this.#ports];
    if (services === undefined || ports === undefined) throw new Error("the process is not active");
    const options = { partial: false, create: true, force };
    const settings = {
      ...defaultSettings,
      features: FEATURES,
      namespaces: this.openNamespaces(ports).current,
    };
    const edit = changeApp(id, definition, options, NO_HISTORY, settings);
    return edit.ok
      ? await changeIfReplaceable({ services, clock: ports.clock }, edit.value.change, options)
      : edit;
  }

  protected run(life: Incarnation, clock: Clock, random: Random): void {
    const network = this.world.network.port(this.name, life);
    const platform = resolvePlatform({ clock, random, connect: () => new SimTransport(network, clock) });
    const masters = membersOf(this.world.options).map(({ apiAddress }) => apiAddress);
    const address = `${this.name}:${API_PORT}`;
    void network.listen(address, (connection) => ({
      onFrame: (frame) => connection.send(frame),
      onClose: () => undefined,
    }));
    const logger = this.logger();
    const ports = { masters, platform, clock, network, logger };
    this.#ports = ports;
    const services = servicesFramework({
      logger,
      store: new Store({ masters, name: STORE_NAME, platform }),
      scheduler: { masters, platform, gpus: true, regionAware: true },
      place: placeInstance,
      secrets: NO_SECRETS,
      namespaces: this.openNamespaces(ports),
      probeTask: async () => ({ kind: "failed", error: "the simulation has no probes" }),
      admission: new Admission({ masters, platform }),
      fetchAgents: () => fetchAgents(masters, platform),
      fetchUsage: async () => ({}),
      fetchPrincipal: async () => undefined,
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
    this.addFrameworks(this.#process, ports);
    this.#process.start();
  }

  protected openNamespaces(_ports: ProcessPorts): ServicesFrameworkOptions["namespaces"] {
    return { ready: Promise.resolve(), current: NO_NAMESPACES, watch: () => () => undefined };
  }

  /** A subclass runs more frameworks in the same process. */
  protected addFrameworks(_runtime: Runtime, _ports: ProcessPorts): void {}

  protected async close(): Promise<void> {
    await this.#process?.stop();
  }

  protected releaseProcess(): void {
    this.#process = null;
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
