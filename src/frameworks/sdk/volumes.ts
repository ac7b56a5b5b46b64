// The client of the masters' named volumes. It does not need a subscribed framework.

import type { VolumeInfo, VolumeListing, VolumeMovePlan } from "../../contract/named-volumes.ts";
import { FrameworkError } from "./errors.ts";
import type { Identity } from "./identity.ts";
import type { Platform } from "./platform.ts";
import { neverRetry } from "./transport/deletion.ts";
import { connectToLeader, type LeaderClient } from "./transport/leader-client.ts";
import { callRoute } from "./transport/resource-request.ts";

/** Options of a `Volumes` client. */
export interface VolumesOptions extends Identity {
  /** `host:port` of one or more masters, as an array or comma-separated. The SDK follows redirects to the leader. */
  readonly masters: string | readonly string[];
  /** The principal whose volumes to manage. Default: the authenticated principal; `list` then shows all visible volumes. */
  readonly owner?: string;
  /** How long a call is retried until a leader responds, in milliseconds. Default: one minute. */
  readonly timeoutMs?: number;
  /** Replaces the clock, randomness or network, for tests. Omitted parts are real, or simulated inside a simulation. */
  readonly platform?: Partial<Platform>;
}

/** Manages named volumes. Its methods throw a FrameworkError if the masters reject the request or no leader responds. */
export class Volumes {
  readonly #owner: string | undefined;
  readonly #client: LeaderClient;

  /** @throws Error if `masters` is empty or contains an invalid address */
  constructor(options: VolumesOptions) {
    this.#owner = options.owner;
    this.#client = connectToLeader(options);
  }

  /** @param frameworkId lists only the volumes that this framework can mount */
  async list(frameworkId?: string): Promise<VolumeListing> {
    return await callRoute(this.#client, {}, "GET /tepui/v1/volumes", {
      query: { frameworkId, owner: this.#owner },
    });
  }

  /**
   * Creates an empty volume, or returns the existing one if it matches the options.
   * @param options `size` is in MB or has a unit; `agent` is an id or a hostname, by default the agent with the most free disk;
   * the `driver` `rbd` keeps the volume on Ceph
   */
  async create(
    name: string,
    options: { readonly size?: number | string; readonly agent?: string; readonly driver?: "rbd" } = {},
  ): Promise<VolumeInfo> {
    const route = options.driver === "rbd" ? "POST /tepui/v1/rbd-volumes" : "POST /tepui/v1/volumes";
    return await callRoute(this.#client, {}, route, {
      query: { owner: this.#owner },
      body: { name, ...options },
    });
  }

  /** Changes the size, also while tasks use the volume, and deletes no data. @param size in MB, or with a unit */
  async resize(name: string, size: number | string): Promise<VolumeInfo> {
    const input = { query: { name, owner: this.#owner }, body: { size } };
    return await callRoute(this.#client, { isSentOnce: true }, "PUT /tepui/v1/volumes", input);
  }

  /**
   * Starts to move the volume to another agent, with those that a task mounts together with it. `list` shows the move.
   * @param agent an id or a hostname, by default an agent with room for the volume's tasks
   */
  async move(name: string, agent?: string): Promise<VolumeMovePlan> {
    const input = { query: { name, owner: this.#owner }, body: { agent } };
    return await callRoute(this.#client, { isSentOnce: true }, "POST /tepui/v1/volumes/move", input);
  }

  /**
   * Starts to move volumes to one of their agents, so that one task can mount them all. Those that no task uses move
   * first, and then the smaller ones.
   * @param all from `list`; a free Ceph volume needs no move
   * @param agentId the only agent to consider, if it has one of them
   * @returns false if they are on one agent, or one of them is moving or unavailable
   */
  async gather(all: readonly VolumeInfo[], agentId?: string): Promise<boolean> {
    const volumes = all.filter(({ isFree }) => !isFree);
    const agents = new Set(volumes.map((volume) => volume.agentId));
    if (agents.size < 2 || volumes.some(({ status, move }) => status !== "available" || move)) return false;
    const elsewhere = (id: string) => volumes.filter((volume) => volume.agentId !== id);
    const total = (id: string, cost: (volume: VolumeInfo) => number) =>
      elsewhere(id).reduce((sum, each) => sum + cost(each), 0);
    const compare = (a: string, b: string, cost: (volume: VolumeInfo) => number) =>
      total(a, cost) - total(b, cost);
    const targets = (agentId !== undefined && agents.has(agentId) ? [agentId] : [...agents]).sort(
      (a, b) =>
        compare(a, b, ({ users }) => Math.sign(users.length)) || compare(a, b, ({ sizeMb }) => sizeMb),
    );
    let refusal: unknown;
    for (const target of targets) {
      try {
        for (const { name } of elsewhere(target)) await this.move(name, target);
        return true;
      } catch (error) {
        if (error instanceof FrameworkError && error.reason === "outcome-unknown") throw error;
        refusal ??= error;
      }
    }
    throw refusal;
  }

  /** Says that the volume needs no scheduled backups, for example because it is a cache. Ends its schedule. */
  async exemptFromBackups(name: string): Promise<void> {
    const input = { query: { name, owner: this.#owner }, body: { policy: { intervalMs: null } } };
    await callRoute(this.#client, {}, "POST /tepui/v1/volume-backups", input);
  }

  /** Deletes the volume and its data. Fails with status 409 while a task uses it, and 404 if it does not exist. */
  async remove(name: string): Promise<void> {
    const named = { name, owner: this.#owner };
    const [volume] = (await callRoute(this.#client, {}, "GET /tepui/v1/volumes", { query: named })).volumes;
    // Without the condition, a retry could delete a new volume of the same name.
    const query = { ...named, createdAt: volume?.createdAt };
    // A client may have the right to delete a volume that it may not view.
    const beforeRetry = volume === undefined ? neverRetry(`volume ${name}`) : undefined;
    await callRoute(this.#client, { beforeRetry }, "DELETE /tepui/v1/volumes", { query });
  }

  /** Aborts the requests in flight. Optional: an idle client does not keep the process alive. */
  close(): void {
    this.#client.close();
  }
}
