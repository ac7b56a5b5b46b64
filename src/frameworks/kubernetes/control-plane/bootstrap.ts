// Creates the objects that a cluster needs before users and nodes may use it.
import { hasStatus, type KubernetesClient } from "../client/client.ts";
import type { Pod } from "../client/types.ts";
import { STORAGE_POLICIES } from "../storage/admission.ts";
import { admissionPolicies, OTHER_SCHEDULER_MESSAGE } from "./admission.ts";
import { COMPONENT_RBAC, USERS_BINDING } from "./rbac.ts";

const USERS_BINDING_PATH = `/apis/${USERS_BINDING.apiVersion}/clusterrolebindings/${USERS_BINDING.metadata.name}`;

/**
 * Idempotent. Kubeconfigs have no rights until it has succeeded once, so no pod precedes the admission policies.
 * @throws Error if the cluster is not ready yet; call it again after `BOOTSTRAP_RETRY_MS`
 */
export async function bootstrap(client: KubernetesClient): Promise<void> {
  const { gitVersion } = await client.request<{ gitVersion: string }>("GET", "/version");
  await Promise.all(
    [...COMPONENT_RBAC, ...admissionPolicies(gitVersion), ...STORAGE_POLICIES].map((manifest) =>
      client.apply(manifest),
    ),
  );
  // Later, users' own quotas and webhooks might reject the test pods.
  if ((await client.get(USERS_BINDING_PATH)) === undefined) await requireActivePolicies(client);
  await client.apply(USERS_BINDING);
}

/** The API server loads policies asynchronously. This also fails until the default service account exists. */
async function requireActivePolicies(client: KubernetesClient): Promise<void> {
  const pinned = await dryRun(client, { nodeName: "test" });
  const isDenied = await dryRun(client, { schedulerName: "test" }).then(
    () => false,
    (error: unknown) => hasStatus(error, 422) && String(error).includes(OTHER_SCHEDULER_MESSAGE),
  );
  const isLimited = pinned.spec.containers[0]?.resources?.limits?.memory !== undefined;
  if (pinned.spec.nodeName !== undefined || !isLimited || !isDenied)
    throw new Error("the admission policies are not active yet");
}

function dryRun(client: KubernetesClient, spec: object): Promise<Pod> {
  return client.create("/api/v1/namespaces/default/pods?dryRun=All", {
    metadata: { generateName: "tepui-test-" },
    spec: { containers: [{ name: "test", image: "test" }], ...spec },
  });
}
