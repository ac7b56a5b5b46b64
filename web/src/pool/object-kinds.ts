// The kinds of objects that links and the search lead to, with the page of each.
import type { IconName } from "../components/icons.tsx";

interface ObjectKind {
  readonly label: string;
  readonly icon: IconName;
  readonly list: string;
  /** Objects of this kind have no page of their own, so their list opens with a search for the name. */
  readonly isRow?: true;
}

const KINDS = {
  service: { label: "service", icon: "services", list: "services" },
  application: { label: "application", icon: "services", list: "applications" },
  job: { label: "job", icon: "jobs", list: "jobs" },
  project: { label: "Docker project", icon: "docker", list: "docker" },
  container: { label: "Docker container", icon: "docker", list: "containers", isRow: true },
  kubernetes: { label: "Kubernetes cluster", icon: "kubernetes", list: "kubernetes" },
  pod: { label: "pod", icon: "kubernetes", list: "pods", isRow: true },
  spark: { label: "Spark application", icon: "spark", list: "frameworks" },
  volume: { label: "volume", icon: "volumes", list: "volumes", isRow: true },
  network: { label: "network", icon: "networks", list: "networks", isRow: true },
  image: { label: "image", icon: "images", list: "images", isRow: true },
  preemption: { label: "preemptions", icon: "preemptions", list: "preemptions", isRow: true },
  framework: { label: "framework", icon: "frameworks", list: "frameworks" },
  agent: { label: "agent", icon: "agents", list: "agents" },
  role: { label: "role", icon: "roles", list: "roles", isRow: true },
  task: { label: "task", icon: "tasks", list: "tasks" },
} satisfies Record<string, ObjectKind>;

export const OBJECT_KINDS: Readonly<Record<keyof typeof KINDS, ObjectKind>> = KINDS;

export interface ObjectRef {
  readonly kind: keyof typeof KINDS;
  readonly id: string;
  readonly name: string;
  /** Only for a task. */
  readonly frameworkId?: string;
}

export function locationOf({ kind, id, name, frameworkId }: ObjectRef) {
  const { list, isRow = false } = OBJECT_KINDS[kind];
  if (isRow) return { page: list, query: { search: name } };
  const ids = frameworkId === undefined ? [id] : [frameworkId, id];
  return { page: [list, ...ids.map(encodeURIComponent)].join("/"), query: {} };
}
