// Makes the image behind one reference of a launch available: a cluster image if the master says so, and otherwise the
// agent's own or the registry's.
import type { NamespacePolicy } from "../../../../contract/workload-policy/violation.ts";
import type { ContainerSpec, WantedImage, WithoutSlot } from "../../../runtime.ts";
import type { ImageStore, ReadyImage } from "./image-store.ts";
import type { ProgressListener } from "./pull-progress.ts";

export async function ensureLaunchImage(
  store: ImageStore,
  { clusterImages, policy }: Pick<ContainerSpec, "clusterImages" | "policy">,
  { name, logins, pull }: WantedImage,
  withoutSlot: WithoutSlot = (work) => work(),
  report: ProgressListener = () => undefined,
): Promise<ReadyImage> {
  const namespace = policy && {
    scope: cacheScopeOf(policy.namespace),
    imagesMb: policy.namespace.policy.max?.images,
  };
  const [, held] = clusterImages?.find(([reference]) => reference === name) ?? [];
  if (held === undefined) return await store.ensure(name, pull, withoutSlot, report, logins, namespace);
  const image = await store.ensureHeld(name, held, withoutSlot).catch((error: unknown) => {
    if (held.origin === undefined) throw error;
    return store.ensure(held.origin, "if-missing", withoutSlot, report, logins, namespace);
  });
  return { ...image, digest: held.reported };
}

/** A namespace must not find the private images of an earlier one with its name. */
function cacheScopeOf({ name, since }: NamespacePolicy): string {
  return since === undefined ? name : `${name}.${since}`;
}
