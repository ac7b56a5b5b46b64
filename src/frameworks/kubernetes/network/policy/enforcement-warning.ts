// Warns users while a node does not enforce NetworkPolicies: in the cluster's status, and when they write a policy.
import { repeat } from "../../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import type { Clock, Logger, Timer } from "../../../../kernel/ports.ts";
import type { KubernetesClient } from "../../client/client.ts";
import type { Manifest, Node } from "../../client/types.ts";
import { ENFORCED, POLICY_ANNOTATION } from "../annotations.ts";
import { ENFORCEMENT_CHECK_INTERVAL_MS } from "../limits.ts";

const apiVersion = "admissionregistration.k8s.io/v1";
const NAME = "tepui-network-policy";

export interface EnforcementWarningOptions {
  readonly cluster: string;
  readonly client: Pick<KubernetesClient, "apply" | "delete">;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The Nodes whose executors have started. Undefined until that is known. */
  nodes(): readonly Node[] | undefined;
}

export class EnforcementWarning {
  message: string | null = null;
  readonly #options: EnforcementWarningOptions;
  /** The Nodes that failed the previous check. A new Node gets its annotation just after it has registered. */
  #suspects: ReadonlySet<string> | undefined;
  #published: string | null | undefined;
  readonly #timer: Timer;

  constructor(options: EnforcementWarningOptions) {
    this.#options = options;
    const warn = (error: unknown) =>
      options.logger.warn("kubernetes.policy-warning-not-published", { error: errorMessage(error) });
    this.#timer = repeat(options.clock, ENFORCEMENT_CHECK_INTERVAL_MS, () => this.#check().catch(warn));
  }

  stop(): void {
    this.#timer.cancel();
  }

  async #check(): Promise<void> {
    const { cluster, client, nodes } = this.#options;
    const failing = nodes()?.filter(({ metadata }) => metadata.annotations?.[POLICY_ANNOTATION] !== ENFORCED);
    const previous = this.#suspects;
    this.#suspects = failing && new Set(failing.map(({ metadata }) => metadata.uid));
    if (failing === undefined || previous === undefined) return;
    const confirmed = failing.filter(({ metadata }) => previous.has(metadata.uid));
    const message = describe(cluster, confirmed);
    this.message = message;
    if (message === this.#published) return;
    // A request that fails may still have taken effect.
    this.#published = undefined;
    if (message !== null) for (const manifest of admissionWarning(message)) await client.apply(manifest);
    else
      for (const resource of ["validatingadmissionpolicybindings", "validatingadmissionpolicies"])
        await client.delete(`/apis/${apiVersion}/${resource}/${NAME}`);
    this.#published = message;
  }
}

function describe(cluster: string, [first, ...others]: readonly Node[]): string | null {
  if (first === undefined) return null;
  const reason =
    first.metadata.annotations?.[POLICY_ANNOTATION] ??
    `an older release of Tepui started it; upgrade its agent, and run: tepui kubernetes upgrade ${cluster}`;
  const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
  return `the node ${first.metadata.name}${more} does not enforce NetworkPolicies: ${reason}`;
}

function admissionWarning(message: string): readonly Manifest[] {
  const rule = {
    apiGroups: ["networking.k8s.io"],
    apiVersions: ["v1"],
    operations: ["CREATE", "UPDATE"],
    resources: ["networkpolicies"],
  };
  const policy = {
    matchConstraints: { resourceRules: [rule] },
    validations: [{ expression: "false", message }],
  };
  const binding = { policyName: NAME, validationActions: ["Warn"] };
  return [
    { apiVersion, kind: "ValidatingAdmissionPolicy", metadata: { name: NAME }, spec: policy },
    { apiVersion, kind: "ValidatingAdmissionPolicyBinding", metadata: { name: NAME }, spec: binding },
  ];
}
