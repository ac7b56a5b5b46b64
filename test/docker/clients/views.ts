// Compares the views of objects that inspect_all.py prints on dockerd and on Tepui.
import { isObject } from "../../../src/kernel/is-object.ts";

/** These parts come from the request, so their values must be equal. Elsewhere, a field must exist and have the same type. */
const REQUESTED =
  /^(container[^.]*\.(Host)?Config|task-container\.HostConfig|(service|task|secret|config)[^.]*\.Spec|volume[^.]*\.(Labels|Options)|network (full|subnet)[^.]*\.(IPAM|Options|Labels|Internal|Attachable)|exec\.ProcessConfig)\b/;
const GENERATED = /\.(SecretID|ConfigID)$/;

/** The known differences. docs/reference/docker-compatibility.md has them too. */
const EXCEPTIONS: readonly RegExp[] = [
  // Maps whose keys depend on the host.
  /\.(GraphDriver\.Data|IndexConfigs|Runtimes|memory_stats\.stats)\b|vxlanid_list$/,
  // The default depends on the host's version of cgroups.
  /(?<!ignored)\.HostConfig\.CgroupnsMode$/,
  // dockerd omits these where it does not know them.
  /^stats\..*(percpu_usage|max_usage|pids_stats\.limit)$|^info\.(KernelMemoryTCP|CgroupVersion)$|\.TLSInfo\./,
  // Null, as on cgroup v2.
  /^stats\.blkio_stats\.\w+: null$/,
  // Null, because create refuses them, and clients send back what they have inspected.
  /\.(Masked|Readonly)Paths: null$/,
  // Each agent has its own gateway.
  /^network plain.*\.Gateway$/,
  // The delay grows.
  /with defaults\..*RestartPolicy\.Delay$/,
];

export function differences(expected: unknown, actual: unknown, path = ""): readonly string[] {
  const shown = `${path}: ${JSON.stringify(actual)}`;
  if (EXCEPTIONS.some((each) => each.test(path) || each.test(shown))) return [];
  if (isObject(expected) && isObject(actual))
    return Object.keys(expected).flatMap((key) =>
      differences(expected[key], actual[key], path === "" ? key : `${path}.${key}`),
    );
  const isRequested = REQUESTED.test(path) && !GENERATED.test(path);
  if (Array.isArray(expected) && Array.isArray(actual)) {
    if (isRequested) return expected.flatMap((item, at) => differences(item, actual[at], path));
    // The order and the number of items may differ, but a list of objects must have the one that was created.
    if (actual.length > 0 || path.endsWith("listed"))
      return differences(merged(expected), merged(actual), path);
  }
  return matches(expected, actual, isRequested)
    ? []
    : [`${shown}, but dockerd has ${JSON.stringify(expected)}`];
}

function merged(items: readonly unknown[]): object {
  return Object.fromEntries(items.filter(isObject).flatMap(Object.entries));
}

/** Go writes null for an empty list or map. */
function matches(expected: unknown, actual: unknown, isRequested: boolean): boolean {
  if (expected === null)
    return actual !== undefined && (!isRequested || Object.keys(actual ?? {}).length === 0);
  return isRequested ? actual === expected : actual !== null && typeof actual === typeof expected;
}
