// The client of the masters' named networks and virtual addresses. It does not need a subscribed framework.

import type { NetworkMembership, VirtualPort } from "../../contract/cluster-network.ts";
import type { NetworkListing, VirtualAddressInfo } from "../../contract/network-listing.ts";
import type { Identity } from "./identity.ts";
import type { Platform } from "./platform.ts";
import { retryWhileSame } from "./transport/deletion.ts";
import { connectToLeader, type LeaderClient } from "./transport/leader-client.ts";
import { callRoute } from "./transport/resource-request.ts";

/** Options of a `Networks` client. */
export interface NetworksOptions extends Identity {
  /** `host:port` of one or more masters, as an array or comma-separated. The SDK follows redirects to the leader. */
  readonly masters: string | readonly string[];
  /** How long a call is retried until a leader responds, in milliseconds. Default: one minute. */
  readonly timeoutMs?: number;
  /** Replaces the clock, randomness or network, for tests. Omitted parts are real, or simulated inside a simulation. */
  readonly platform?: Partial<Platform>;
}

/**
 * Manages named networks and virtual addresses. Its methods throw a FrameworkError if the masters reject the request or
 * no leader responds.
 */
export class Networks {
  readonly #client: LeaderClient;

  /** @throws Error if `masters` is empty or contains an invalid address */
  constructor(options: NetworksOptions) {
    this.#client = connectToLeader(options);
  }

  /** Returns the ranges, the named networks and each agent's status. */
  async list(): Promise<NetworkListing> {
    return await callRoute(this.#client, {}, "GET /tepui/v1/networks");
  }

  /**
   * Creates a named network. Succeeds if it exists with the same owner, and fails with status 409 for another owner.
   * @param owner the principal whose frameworks may use it; by default the authenticated principal
   */
  async create(name: string, owner?: string): Promise<void> {
    await callRoute(this.#client, {}, "POST /tepui/v1/networks", { query: { owner }, body: { name } });
  }

  /** Deletes a named network. Fails with status 409 while a task is on it, and 404 if it does not exist. */
  async remove(name: string): Promise<void> {
    const beforeRetry = await retryWhileSame(
      `network ${name}`,
      async () => (await this.list()).networks.find((each) => each.name === name)?.createdAt,
    );
    await callRoute(this.#client, { beforeRetry }, "DELETE /tepui/v1/networks", { query: { name } });
  }

  /**
   * Replaces the networks and aliases of a running task on the cluster network, which keeps its address. Resolves when
   * the agents have applied them, also if nothing has changed. Fails with status 404 if the task has ended, and 409 if it
   * cannot join the networks.
   */
  async setTaskNetworks(
    frameworkId: string,
    taskId: string,
    networks: readonly NetworkMembership[],
  ): Promise<void> {
    await callRoute(this.#client, {}, "PUT /tepui/v1/task-networks", {
      body: { frameworkId, taskId, networks },
    });
  }

  /** Lists the virtual addresses that the client may view. */
  async addresses(): Promise<readonly VirtualAddressInfo[]> {
    return (await callRoute(this.#client, {}, "GET /tepui/v1/virtual-addresses")).addresses;
  }

  /**
   * Gives a service name a virtual address, and replaces its backends. They stay until the next call or `release`. Fails
   * with status 409 if tasks back the name.
   * @param name such as `db.shop`, which resolves as `db.shop.svc.mesos`
   */
  async declareBackends(name: string, ports: readonly VirtualPort[]): Promise<void> {
    const body = { name, ports };
    await callRoute(this.#client, { isSentOnce: true }, "POST /tepui/v1/virtual-addresses", { body });
  }

  /**
   * Releases a virtual address. Fails with status 409 while a task names it, and 404 if it does not exist.
   * @param name the service name, the DNS name or the address
   */
  async release(name: string): Promise<void> {
    const isNamed = (each: VirtualAddressInfo) =>
      [each.name, each.dnsName, each.address].includes(name) || each.name === `${name}.svc`;
    // An address has no ID, and a new one may get the same number.
    const beforeRetry = await retryWhileSame(`virtual address ${name}`, async () =>
      JSON.stringify((await this.addresses()).find(isNamed)),
    );
    await callRoute(this.#client, { beforeRetry }, "DELETE /tepui/v1/virtual-addresses", { query: { name } });
  }

  /** Aborts the requests in flight. Optional: an idle client does not keep the process alive. */
  close(): void {
    this.#client.close();
  }
}
