// The workload policies in a `registered` frame. Their digest is computed once for all agents.
import { sinceField } from "../../access/namespaces.ts";
import { policiesDigest } from "../../contract/workload-policy/digest.ts";
import type { NamespacePolicy } from "../../contract/workload-policy/violation.ts";

export class PolicyList {
  /** Each change replaces the state's map. */
  #namespaces: unknown;
  #policies: readonly NamespacePolicy[] = [];
  #digest = "";

  /** @param heldDigest of the policies that the agent has; null if it has sent none */
  fieldsFor(namespaces: ReadonlyMap<string, NamespacePolicy>, heldDigest: string | null) {
    if (namespaces.size === 0) return {};
    if (namespaces !== this.#namespaces) {
      this.#namespaces = namespaces;
      this.#policies = Array.from(namespaces.values(), ({ name, policy, since }) => ({
        name,
        policy,
        ...sinceField({ since }),
      }));
      this.#digest = policiesDigest(this.#policies);
    }
    return heldDigest === this.#digest ? { keepsPolicies: true } : { policies: this.#policies };
  }
}
