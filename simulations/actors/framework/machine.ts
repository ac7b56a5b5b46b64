// A machine that runs the scheduler of a simulated framework.
import type { Clock, Random } from "../../../src/kernel/ports.ts";
import { type ClusterEnvironment, Machine } from "../../../src/testkit/machines/machine.ts";
import { membersOf } from "../../../src/testkit/machines/master-machine.ts";
import { httpAddressOf } from "../../../src/testkit/machines/ports.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import type { SimOptions } from "../../worlds/cluster/options.ts";
import { type FrameworkObserver, type FrameworkStore, SimFramework } from "./framework.ts";

export class FrameworkMachine extends Machine {
  framework: SimFramework | null = null;
  readonly store: FrameworkStore;
  readonly #observer: FrameworkObserver;
  readonly #number: number;
  readonly #options: SimOptions;
  #draining = false;

  constructor(number: number, world: ClusterEnvironment, options: SimOptions, observer: FrameworkObserver) {
    super(`f${number}`, world);
    this.#number = number;
    this.#options = options;
    this.#observer = observer;
    this.store = {
      name: this.name,
      id: null,
      generation: 0,
      launched: 0,
      tasks: new Map(),
      reservations: new Map(),
    };
  }

  drain(): void {
    this.#draining = true;
    this.framework?.drain();
  }

  protected run(life: Incarnation, clock: Clock, random: Random): void {
    const { network } = this.world;
    const options = this.#options;
    const framework = new SimFramework({
      store: this.store,
      clock,
      random,
      network: network.port(this.name, life),
      masters: new Map(membersOf(options).map(({ id, apiAddress }) => [id, httpAddressOf(apiAddress)])),
      workload: options.workload,
      offerBehavior: options.offerBehaviors[this.#number % options.offerBehaviors.length] ?? "normal",
      observer: this.#observer,
      encoding: this.#number % 2 === 0 ? "json" : "protobuf",
      isPartitionAware: this.#number % 4 !== 3,
      role: this.#number % 3 === 0 ? "eng/ads" : "batch",
    });
    this.framework = framework;
    framework.isDraining = this.#draining;
    framework.start();
  }

  protected async close(): Promise<void> {}

  protected releaseProcess(): void {
    this.framework = null;
  }
}
