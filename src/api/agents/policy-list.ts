// The workload policies in a `registered` frame. Their digest is computed once for all agents.
import { sinceField } from "../../access/namespaces.ts";
import { policiesDigest } from "../../contract/workload-policy/digest.ts";
import type { NamespacePolicy } from "../../contract/workload-policy/violation.ts";

export class PolicyList {
  #policies: readonly NamespacePolicy[] = [];
  #digest = "";

  /** @param heldDigest of the policies that the agent has; null if it has sent none */
  fieldsFor(namespaces: ReadonlyMap<string, NamespacePolicy>, heldDigest: string | null) {
    if (namespaces.size === 0) return {};
    if (!this.#isCurrent(namespaces)) {
      this.#policies = Array.from(namespaces.values(), ({ name, policy, since }) => ({
        name,
        policy,
        ...sinceField({ since }),
      }));
      this.#digest = policiesDigest(this.#policies);
    }
    return heldDigest === this.#digest ? { keepsPolicies: true } : { policies: this.#policies };
  }

  /** A change replaces the policy's object. */
  #isCurrent(namespaces: ReadonlyMap<string, NamespacePolicy>): boolean {
    return (
      namespaces.size === this.#policies.length &&
      this.#policies.every(({ name, policy, since }) => {
        const namespace = namespaces.get(name);
        return namespace?.policy === policy && namespace.since === since;
      })
    );
  }
}
