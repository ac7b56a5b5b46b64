// The client of the masters' namespaces. It does not need a subscribed framework.

import type {
  MemberRole,
  NamespaceChanges,
  NamespaceInfo,
  NewNamespace,
} from "../../contract/namespace-listing.ts";
import type { Identity } from "./identity.ts";
import type { Platform } from "./platform.ts";
import { retryWhileSame } from "./transport/deletion.ts";
import { connectToLeader, type LeaderClient } from "./transport/leader-client.ts";
import { callRoute } from "./transport/resource-request.ts";

const ONCE = { isSentOnce: true };

/** Options of a `Namespaces` client. */
export interface NamespacesOptions extends Identity {
  /** `host:port` of one or more masters, as an array or comma-separated. The SDK follows redirects to the leader. */
  readonly masters: string | readonly string[];
  /** How long a call is retried until a leader responds, in milliseconds. Default: one minute. */
  readonly timeoutMs?: number;
  /** Replaces the clock, randomness or network, for tests. Omitted parts are real, or simulated inside a simulation. */
  readonly platform?: Partial<Platform>;
}

/**
 * Manages namespaces and their members. Its methods throw a FrameworkError if the masters reject the request or no
 * leader responds.
 */
export class Namespaces {
  readonly #client: LeaderClient;

  /** @throws Error if `masters` is empty or contains an invalid address */
  constructor(options: NamespacesOptions) {
    this.#client = connectToLeader(options);
  }

  /** Lists the namespaces that the client may view. */
  async list(): Promise<readonly NamespaceInfo[]> {
    return (await callRoute(this.#client, {}, "GET /tepui/v1/namespaces")).namespaces;
  }

  /** Returns one namespace. Fails with status 404 if it does not exist or the client may not view it. */
  async get(name: string): Promise<NamespaceInfo> {
    return await callRoute(this.#client, {}, "GET /tepui/v1/namespaces/{name}", { params: { name } });
  }

  /** Creates a namespace with its quota, policy and members, or nothing. Fails with status 409 if it exists. */
  async create(namespace: NewNamespace): Promise<void> {
    await callRoute(this.#client, ONCE, "POST /tepui/v1/namespaces", { body: namespace });
  }

  /** Changes a namespace's quota and workload policy. */
  async update(name: string, changes: NamespaceChanges): Promise<void> {
    await callRoute(this.#client, ONCE, "PUT /tepui/v1/namespaces/{name}", {
      params: { name },
      body: changes,
    });
  }

  /** Deletes a namespace with its quotas and tokens. Fails with status 409 unless it is empty. */
  async remove(name: string): Promise<void> {
    const beforeRetry = await retryWhileSame(
      `namespace ${name}`,
      async () => (await this.get(name)).since ?? 0,
    );
    await callRoute(this.#client, { beforeRetry }, "DELETE /tepui/v1/namespaces/{name}", {
      params: { name },
    });
  }

  /**
   * Adds a member or changes its role.
   * @param member a principal, `token:ID` or `group:NAME`
   */
  async addMember(name: string, member: string, role: MemberRole): Promise<void> {
    const input = { params: { name, member }, body: { role } };
    await callRoute(this.#client, ONCE, "PUT /tepui/v1/namespaces/{name}/members/{member+}", input);
  }

  /** Removes a member. Fails with status 404 if it is not one. */
  async removeMember(name: string, member: string): Promise<void> {
    const params = { name, member };
    await callRoute(this.#client, ONCE, "DELETE /tepui/v1/namespaces/{name}/members/{member+}", { params });
  }

  /** Aborts the requests in flight. Optional: an idle client does not keep the process alive. */
  close(): void {
    this.#client.close();
  }
}
