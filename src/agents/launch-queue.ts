// Launches on their way to the runtime: so many at a time, sandbox and network first. What came of each is an input again.

import type { AgentOptions } from "./agent-types.ts";
import type { Effect, Input } from "./effects.ts";
import { LAUNCHES_IN_FLIGHT_MAX } from "./limits.ts";
import { withNetwork } from "./networks/joined-spec.ts";
import type { Networks, Sandboxes } from "./ports.ts";
import { type ContainerRecord, kindOf } from "./records.ts";
import { type ContainerSpec, type Runtime, RuntimeFailure } from "./runtime.ts";

type Launch = Extract<Effect, { readonly do: "launch" }>;

export interface LaunchQueueOptions {
  readonly runtime: Runtime;
  readonly sandboxes: Sandboxes;
  readonly networks: Networks;
  readonly tokenOf?: AgentOptions["tokenOf"];
  /** Launches that have not begun when the agent stops are not begun any more. */
  readonly isRunning: () => boolean;
  readonly onInput: (input: Input) => void;
}

/** A launch that waits for others, such as a registry, and holds no place meanwhile. */
interface Absent {
  readonly launch: Launch;
  /** It is not to be launched any more. */
  cancel(): void;
}

/** What a runtime gets to hear instead of what it waited for. */
class LaunchCancelled extends Error {}

export class LaunchQueue {
  readonly #options: LaunchQueueOptions;
  readonly #waiting: Launch[] = [];
  readonly #absent = new Set<Absent>();
  /** Launches that have what they waited for, and want a place again: they go before others. */
  readonly #returning: (() => void)[] = [];
  #inFlight = 0;

  constructor(options: LaunchQueueOptions) {
    this.#options = options;
  }

  add(launch: Launch): void {
    this.#waiting.push(launch);
    this.#begin();
  }

  /** More are to be launched than may be at one time. */
  get isCrowded(): boolean {
    return this.#waiting.length > 0;
  }

  /** To be called when containers may have been told to end: those that are absent wait no longer. */
  cancelEnding(): void {
    for (const absent of this.#absent) if (!this.#isWanted(absent.launch)) absent.cancel();
  }

  #isWanted({ container }: Launch): boolean {
    return container.ending === null && this.#options.isRunning();
  }

  #begin(): void {
    while (this.#inFlight < LAUNCHES_IN_FLIGHT_MAX) {
      const returned = this.#returning.shift();
      if (returned !== undefined) {
        this.#inFlight++;
        returned();
        continue;
      }
      const launch = this.#waiting.shift();
      if (launch === undefined) return;
      this.#inFlight++;
      void this.#launch(launch).then((input) => {
        this.#inFlight--;
        this.#options.onInput(input);
        this.#begin();
      });
    }
  }

  async #launch(launch: Launch): Promise<Input> {
    const { container, user } = launch;
    const { sandbox, containerId: id } = container;
    if (!this.#isWanted(launch)) return { kind: "launch-cancelled", id };
    try {
      // What runs in a container has that one's.
      if (container.spec.inside === undefined) await this.#options.sandboxes.create(sandbox, user);
      const spec = await this.#join(launch);
      if (kindOf(container) === "pod") {
        await this.#options.runtime.preparePod?.(spec);
        return { kind: "started", id, pid: 0 };
      }
      const known = await this.#withToken(container, spec);
      const { pid } = await this.#options.runtime.launch(known, (work) => this.#aside(launch, work));
      return { kind: "started", id, pid };
    } catch (error) {
      if (error instanceof LaunchCancelled) return { kind: "launch-cancelled", id };
      const code = error instanceof RuntimeFailure ? error.code : "launch-failed";
      return {
        kind: "launch-failed",
        id,
        code,
        message: error instanceof Error ? error.message : String(error),
      };
    }
  }

  /** Only here, so that no record holds the token. */
  async #withToken(container: ContainerRecord, spec: ContainerSpec): Promise<ContainerSpec> {
    const { tokenOf } = this.#options;
    if (container.hasToken !== true || tokenOf === undefined) return spec;
    const environment = {
      ...spec.environment,
      MESOS_EXECUTOR_AUTHENTICATION_TOKEN: await tokenOf(container),
    };
    return { ...spec, environment };
  }

  /** Its network may be long in coming: some ask others for an address. */
  async #join(launch: Launch): Promise<ContainerSpec> {
    const { spec, containerId: id } = launch.container;
    const { network } = spec;
    const { networks } = this.#options;
    if (network === undefined) {
      const resolvConf = spec.image === undefined ? null : await networks.hostResolvConf?.();
      return resolvConf == null ? spec : { ...spec, resolvConf };
    }
    const joined = await this.#aside(launch, () =>
      network.owner === undefined ? networks.join(id, network) : networks.find(network.owner),
    );
    // Nobody would take it away if it were made anew.
    if (joined === null) throw new Error("the container whose network it shares has ended");
    this.#options.onInput({ kind: "joined", id, networks: joined.networks });
    return withNetwork(spec, joined);
  }

  /** The work without a place in the queue, and then one again, whatever came of it. */
  async #aside<T>(launch: Launch, work: () => Promise<T>): Promise<T> {
    if (!this.#isWanted(launch)) throw new LaunchCancelled();
    let absent: Absent | undefined;
    const cancelled = new Promise<never>((_resolve, reject) => {
      absent = { launch, cancel: () => reject(new LaunchCancelled()) };
      this.#absent.add(absent);
    });
    this.#inFlight--;
    this.#begin();
    try {
      return await Promise.race([work(), cancelled]);
    } finally {
      if (absent !== undefined) this.#absent.delete(absent);
      await new Promise<void>((resolve) => {
        this.#returning.push(resolve);
        this.#begin();
      });
    }
  }
}
