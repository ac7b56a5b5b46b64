// The admission policy that gives a memory limit to each container that has none, as a LimitRange would. The kubelet then
// applies the limit to the container's and the pod's cgroup, the size of memory volumes and the downward API. Without it, a
// pod could exhaust the memory of its node's executor, and the kernel would kill other pods.
import { POD_MEM_LIMIT_MB_MIN } from "../core/limits.ts";

const ANNOTATION = "tepui.io/default-memory-limit";
const EXPLANATION = "Tepui set a memory limit on each container that had none";

const INIT_CONTAINERS = "object.spec.?initContainers.orValue([])";
const MB = 1024 * 1024;

/** Init containers other than sidecars run alone, so the largest container's limit adds nothing to the pod's. */
const INIT_LIMIT_MB = `[
  ${defaultLimitMb("c")},
  c.?restartPolicy.orValue("") == "Always" ? 0 : object.spec.containers.map(
    app, ${hasLimit("app")} ? ${memoryMb("app", "limits")} : ${defaultLimitMb("app")}
  ).max()
].max()`;

/** The `matchConditions` and the JSON patch of the policy, in CEL. */
export const MEMORY_LIMITS = {
  condition: `!${hasLimit("object.spec")} && !(object.spec.containers + ${INIT_CONTAINERS}).all(c, ${hasLimit("c")})`,
  patch: [
    limitPatches("containers", "object.spec.containers", defaultLimitMb("c")),
    limitPatches("initContainers", INIT_CONTAINERS, INIT_LIMIT_MB),
    `[${setKey("object.metadata.annotations", '"/metadata/annotations"', ANNOTATION, `"${EXPLANATION}"`)}]`,
  ].join(" + "),
};

/** An explicit request of 0 keeps Kubernetes from defaulting the request to the new limit. */
function limitPatches(field: string, containers: string, limitMb: string): string {
  const set = (kind: string, value: string) =>
    setKey(
      `c.resources.${kind}`,
      `"/spec/${field}/" + string(index) + "/resources/${kind}"`,
      "memory",
      value,
    );
  const hasRequest = "c.?resources.?requests.?memory.hasValue()";
  return [
    `${containers}.transformList(index, c, !${hasLimit("c")} && !${hasRequest}, ${set("requests", '"0"')})`,
    `${containers}.transformList(index, c, !${hasLimit("c")}, ${set("limits", `string(${limitMb}) + "Mi"`)})`,
  ].join(" + ");
}

/** Any container may use a pod-level request. */
function defaultLimitMb(container: string): string {
  const twice = (owner: string) => `2 * ${memoryMb(owner, "requests")}`;
  return `[${POD_MEM_LIMIT_MB_MIN}, ${twice(container)}, ${twice("object.spec")}].max()`;
}

/** A limit of 0 means no limit. */
function hasLimit(owner: string): string {
  return `(${memoryMb(owner, "limits")} > 0)`;
}

/** Rounded up, and 0 if absent. */
function memoryMb(owner: string, kind: "requests" | "limits"): string {
  const bytes = `quantity(${owner}.?resources.?${kind}.?memory.orValue("0")).asApproximateFloat()`;
  return `int((${bytes} + ${MB - 1}.0) / ${MB}.0)`;
}

/** The patch that sets a key of a map, which may be absent. */
export function setKey(map: string, path: string, key: string, value: string): string {
  return `(has(${map})
    ? JSONPatch{op: "add", path: ${path} + "/${key.replaceAll("/", "~1")}", value: ${value}}
    : JSONPatch{op: "add", path: ${path}, value: {"${key}": ${value}}})`;
}
