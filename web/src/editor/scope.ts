// The namespace that the editor works in: its templates, and how it resolves relative names.
import { mapFields, withSecrets } from "../../../src/frameworks/services/definitions/input/names.ts";
import { jobIdIn } from "../../../src/kernel/built-in/task-ids.ts";
import { useIdentity } from "../api/identity.ts";
import { useUiLocation } from "../navigation.ts";
import type { Kind } from "./links.tsx";

type Fields = Readonly<Record<string, unknown>>;

/** The first is the default. Empty if names are not relative, and undefined until the user's identity has loaded. */
export function useNamespaces(id: string | null): readonly string[] | undefined {
  const identity = useIdentity();
  const { namespace } = useUiLocation();
  if (identity === undefined) return undefined;
  const own = (identity.memberships ?? [])
    .filter(({ role }) => role !== "viewer")
    .map((each) => each.namespace);
  if (id === null) return namespace === "" ? own : [namespace, ...own];
  // An operator's definition may refer to secrets outside its namespace.
  const [first = ""] = id.split(/[/.]/).filter(Boolean);
  return identity.role === "member" ? [first, ...own] : [];
}

export function qualify(kind: Kind, fields: Fields, namespaces: readonly string[]): Fields {
  const [namespace] = namespaces;
  if (namespace === undefined)
    return kind === "jobs" ? mapFields(fields, ["id", "dependencies"], jobIdIn) : fields;
  const isComplete = (name: string, separator: string) =>
    namespaces.some((each) => name.startsWith(each + separator));
  const path = (name: string) =>
    name.startsWith("/") || isComplete(name, "/") ? name : `${namespace}/${name}`;
  const job = (name: string) => (isComplete(name, ".") ? name : jobIdIn(path(name)));
  const qualified = withSecrets(fields, path) as Fields;
  const absolute = (name: string) => path(name).replace(/^\/?/, "/");
  return mapFields(qualified, ["id", "dependencies"], kind === "jobs" ? job : absolute);
}

export function templateOf(kind: Kind, [namespace]: readonly string[]): object {
  const resources = { cpus: 0.1, mem: 128 };
  // Outside a namespace, the default is the host's network, on which every port of a container is public.
  const network = namespace === undefined && { networks: [{ mode: "container/bridge" }] };
  if (kind === "jobs") {
    return {
      id: namespace === undefined ? "my-job" : `${namespace}.my-job`,
      schedules: [{ id: "nightly", cron: "0 3 * * *" }],
      run: { cmd: "echo hello", ...resources, docker: { image: "busybox:1.38" }, ...network },
    };
  }
  const container = { docker: { image: "nginx:1.30" }, portMappings: [{ containerPort: 80 }] };
  const id = namespace === undefined ? "/my-service" : `/${namespace}/my-service`;
  return { id, instances: 1, ...resources, container, ...network };
}
