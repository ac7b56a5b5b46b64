import { hash } from "node:crypto";
import { REVOCATION_CHECK_MS } from "../../../contract/auth/limits.ts";
import { Semaphore } from "../../../kernel/concurrency/semaphore.ts";
import { repeat } from "../../../kernel/concurrency/timers.ts";
import type { Clock, Timer } from "../../../kernel/ports.ts";
import { RequestError } from "../../runtime/errors.ts";
import type { KubernetesClient } from "../client/client.ts";
import { grantsBinding } from "../control-plane/rbac.ts";
import { GRANT_GROUP_PREFIX } from "../pki/identities.ts";
import { DAY_MS, KUBECONFIG_DAYS } from "../pki/limits.ts";
import type { Grant, Grants } from "../records/registry.ts";
import { KUBECONFIG_HOLDERS_MAX } from "./limits.ts";

export interface KubeconfigGrantsOptions {
  readonly clock: Clock;
  readonly client: Pick<KubernetesClient, "apply">;
  /** No pod may precede the admission policies, so nobody has rights before. */
  isBootstrapped(): boolean;
  isRevoked(holder: object): Promise<boolean>;
  read(): Grants;
  /** Resolves to false on a conflict. */
  write(grants: Grants): Promise<boolean>;
}

export class KubeconfigGrants {
  readonly #options: KubeconfigGrantsOptions;
  /** Serializes the changes, each of which reads and writes all grants. */
  readonly #changes = new Semaphore(1);
  #bound: string | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: KubeconfigGrantsOptions) {
    this.#options = options;
  }

  start(): void {
    this.#timer = repeat(this.#options.clock, REVOCATION_CHECK_MS, () => this.sync(), { now: true });
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * Also drops the grants whose certificates have expired.
   * @param issuedAtMs the date of the new certificate
   * @returns the group for that certificate
   * @throws RequestError if the grant cannot be stored
   */
  async add(holder: object, issuedAtMs: number): Promise<string> {
    const { read } = this.#options;
    const id = hash("sha256", JSON.stringify(holder)).slice(0, 16);
    const grant = { id, holder, expiresAtMs: issuedAtMs + KUBECONFIG_DAYS * DAY_MS };
    await this.#inTurn(async () => {
      const others = read().valid.filter((each) => each.id !== id && each.expiresAtMs > issuedAtMs);
      if (others.length >= KUBECONFIG_HOLDERS_MAX)
        throw new RequestError(
          409,
          `${others.length} users and tokens hold kubeconfigs (KUBECONFIG_HOLDERS_MAX); revoke unused tokens`,
        );
      await this.#write({ ...read(), valid: [...others, grant] });
      await this.#bind(read().valid).catch(() => undefined);
    });
    return groupOf(grant);
  }

  /** A failure is retried by the next call. */
  async sync(): Promise<void> {
    const { read, isRevoked } = this.#options;
    const revoked = new Set<string>();
    try {
      for (const { id, holder } of read().valid) if (await isRevoked(holder)) revoked.add(id);
      await this.#inTurn(async () => {
        const { valid: before, revocations } = read();
        const valid = before.filter(({ id }) => !revoked.has(id));
        // The binding changes first: the gateways then close their connections, and the clients connect again.
        if ((await this.#bind(valid)) && valid.length < before.length)
          await this.#write({ valid, revocations: revocations + revoked.size });
      });
    } catch {
      this.#bound = undefined;
    }
  }

  #inTurn(change: () => Promise<void>): Promise<void> {
    return this.#changes.run(() => (this.#isStopped ? Promise.reject(TERM_ENDED) : change()));
  }

  async #write(grants: Grants): Promise<void> {
    if (!(await this.#options.write(grants)))
      throw new RequestError(409, "The cluster has changed; try again");
  }

  /** @returns false if the cluster is not ready for users */
  async #bind(grants: readonly Grant[]): Promise<boolean> {
    if (!this.#options.isBootstrapped()) return false;
    const groups = grants.map(groupOf);
    if (groups.join() === this.#bound) return true;
    this.#bound = undefined;
    await this.#options.client.apply(grantsBinding(groups));
    this.#bound = groups.join();
    return true;
  }
}

const TERM_ENDED = new RequestError(503, "The cluster's leader has changed; try again");

function groupOf({ id }: Grant): string {
  return GRANT_GROUP_PREFIX + id;
}
