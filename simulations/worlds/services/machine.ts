// A machine that runs the services framework, with the production code and SDK. Sockets, clock and randomness are
// simulated; network health checks are disabled.

import type { ProbeResult } from "../../../src/frameworks/runtime/lease.ts";
import { FrameworkRuntime } from "../../../src/frameworks/runtime/runtime.ts";
import { Store } from "../../../src/frameworks/sdk/index.ts";
import type { StateEntry } from "../../../src/frameworks/services/core/state/entries.ts";
import { servicesFramework } from "../../../src/frameworks/services/framework.ts";
import type { Services } from "../../../src/frameworks/services/interfaces.ts";
import { newPlacement } from "../../../src/frameworks/services/placement/place-instance.ts";
import { NO_NAMESPACES } from "../../../src/frameworks/shared/definitions/namespaces.ts";
import type { Clock, Network, Random } from "../../../src/kernel/ports.ts";
import { Machine } from "../../../src/testkit/machines/machine.ts";
import { membersOf } from "../../../src/testkit/machines/master-machine.ts";
import { SimTransport } from "../../../src/testkit/machines/sdk-transport.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";

export const STORE_NAME = "marathon";
const API_PORT = 8080;
/** Timeout for probing the other process. */
const PROBE_MS = 2_000;

export class ServicesMachine extends Machine {
  #process: FrameworkRuntime<StateEntry, Services> | null = null;

  /** Undefined unless this process is the active one. */
  get services(): Services | undefined {
    return this.#process?.core;
  }

  protected run(life: Incarnation, clock: Clock, random: Random): void {
    const network = this.world.network.port(this.name, life);
    const outside = { clock, random, connect: () => new SimTransport(network, clock) };
    const masters = membersOf(this.world.options).map(({ apiAddress }) => apiAddress);
    const address = `${this.name}:${API_PORT}`;
    void network.listen(address, (connection) => ({
      onFrame: (frame) => connection.send(frame),
      onClose: () => undefined,
    }));
    const logger = this.logger();
    const services = servicesFramework({
      logger,
      store: new Store({ masters, name: STORE_NAME, outside }),
      scheduler: { masters, outside },
      place: newPlacement(),
      secrets: { find: () => undefined, ready: Promise.resolve() },
      namespaces: { ready: Promise.resolve(), current: NO_NAMESPACES, watch: () => () => undefined },
      probeTask: async () => ({ kind: "failed", error: "the simulation has no probes" }),
      fetchAgents: async () => [],
      fetchPrincipal: async () => undefined,
    });
    this.#process = new FrameworkRuntime(services, {
      ...{ clock, random, address, logger },
      newId: () => `${this.name}-${random.uint32()}`,
      onException: (error) => void Promise.reject(error),
      probe: (other) => probe(network, clock, other),
    });
    this.#process.start();
  }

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
