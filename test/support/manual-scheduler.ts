// A scheduler that the test drives step by step. It holds its offers and records every status update.
import {
  Framework,
  type FrameworkOptions,
  type Offer,
  type TaskInfo,
  type TaskRequest,
  type TaskStatus,
  taskInfo,
} from "../../src/frameworks/sdk/index.ts";
import { eventually, type TestCluster } from "./cluster.ts";
import { collectStatuses } from "./task-ledger.ts";

/** Refuse time for partial offers: long enough for a finished task's resources to be recovered. */
const PARTIAL_OFFER_REFUSE_SECONDS = 0.5;

export interface LaunchOptions {
  /** Additional TaskInfo fields. */
  readonly info?: Partial<TaskInfo>;
  /** The agent to run on. Defaults to any agent. */
  readonly agentId?: string;
}

export class ManualScheduler {
  readonly framework: Framework;
  readonly statuses: ReadonlyMap<string, readonly TaskStatus[]>;
  readonly errors: Error[] = [];
  private readonly offers = new Map<string, Offer>();

  constructor(
    cluster: Pick<TestCluster, "apis">,
    options: Partial<FrameworkOptions> & { readonly name: string },
  ) {
    this.framework = new Framework({ masters: cluster.apis, failoverTimeoutSeconds: 60, ...options });
    this.statuses = collectStatuses(this.framework);
    this.framework
      .on("offers", (offers) => {
        for (const offer of offers) this.offers.set(offer.id.value, offer);
      })
      .on("rescind", (id) => void this.offers.delete(id))
      .on("disconnected", () => this.offers.clear())
      .on("error", (error) => void this.errors.push(error));
  }

  start(): Promise<void> {
    return this.framework.start();
  }

  /** Tears the framework down, which kills its tasks. */
  stop(): Promise<void> {
    return this.framework.stop({ teardown: true });
  }

  /** Waits for an offer that fits the task and launches it. The unused resources can be offered again immediately. */
  async launch(request: TaskRequest, { info, agentId }: LaunchOptions = {}): Promise<Offer> {
    const offer = await eventually(`an offer for ${request.id}`, () => this.takeOffer(request, agentId));
    const task = { ...taskInfo(request.id, request, offer), ...info };
    await this.framework.accept([offer], [{ type: "LAUNCH", launch: { task_infos: [task] } }], 0);
    return offer;
  }

  /** Removes and returns a held offer that matches. */
  take(matches: (offer: Offer) => boolean): Offer | undefined {
    const found = [...this.offers.values()].find(matches);
    if (found !== undefined) this.offers.delete(found.id.value);
    return found;
  }

  /**
   * Waits for an offer of all free resources of an agent. Declines partial offers so that the allocator merges them.
   */
  takeWhole(description: string, isWhole: (offer: Offer) => boolean): Promise<Offer> {
    return eventually(description, async () => {
      const found = this.take(isWhole);
      if (found === undefined && this.offers.size > 0) {
        const parts = [...this.offers.values()];
        this.offers.clear();
        await this.framework.decline(parts, PARTIAL_OFFER_REFUSE_SECONDS);
      }
      return found;
    });
  }

  /** Waits until the task reports this state. */
  until(taskId: string, state: TaskStatus["state"]): Promise<TaskStatus> {
    return eventually(
      `${state} of ${taskId}`,
      () => this.statuses.get(taskId)?.find((status) => status.state === state),
      undefined,
      () => `so far: ${this.states(taskId).join(", ")}`,
    );
  }

  /** The states reported for a task so far, including duplicates. */
  states(taskId: string): readonly string[] {
    return (this.statuses.get(taskId) ?? []).map(({ state }) => state);
  }

  private takeOffer(request: TaskRequest, agentId: string | undefined): Offer | undefined {
    for (const offer of this.offers.values()) {
      if (agentId !== undefined && offer.agent_id.value !== agentId) continue;
      if (offeredAmount(offer, "cpus") < request.cpus || offeredAmount(offer, "mem") < request.mem) continue;
      this.offers.delete(offer.id.value);
      return offer;
    }
    return undefined;
  }
}

/** The total of a scalar resource in an offer, in CPUs or megabytes. */
export function offeredAmount(offer: Offer, name: string): number {
  const parts = (offer.resources ?? []).filter((resource) => resource.name === name);
  return parts.reduce((sum, { scalar }) => sum + (scalar?.value ?? 0), 0);
}
