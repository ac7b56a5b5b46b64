// The objects that a namespace owns, and that remain if it is deleted with them.
import { jobName } from "../built-in/task-ids.ts";

/** In the order in which they can be removed. */
export const REMAIN_KINDS = [
  "Kubernetes clusters",
  "Swarm services",
  "services",
  "jobs",
  "tasks",
  "frameworks",
  "Docker containers",
  "retained volumes",
  "Docker configs",
  "secrets",
  "Docker volumes",
  "Docker networks",
  "volumes",
  "images",
  "networks",
  "reservations",
  "stores",
  "store entries",
] as const;

/** An object that a namespace owns. */
export interface Remain {
  readonly kind: (typeof REMAIN_KINDS)[number];
  readonly name: string;
  /** The id of a framework, an image or a reservation's agent, or the owner of a store or volume. */
  readonly id?: string;
  /** It also serves others, so only its own framework may remove it. */
  readonly isShared?: true;
  /** The hostname of an unreachable agent on which it has a task. */
  readonly unreachableOn?: string;
}

/** The body of /tepui/v1/namespaces/NAME/remains. */
export interface RemainsListing {
  readonly isDeleted: boolean;
  readonly remains: readonly Remain[];
  /** What was created under the name after the deletion. It never belonged to the namespace. */
  readonly newer: readonly Remain[];
}

/** Returns one `KIND: NAME, NAME` for each kind. */
export function describeRemains(remains: readonly Remain[], namesMax = Infinity): readonly string[] {
  return REMAIN_KINDS.flatMap((kind) => {
    const names = remains.filter((each) => each.kind === kind).map(describeRemain);
    const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : "";
    return names.length === 0 ? [] : `${kind}: ${names.slice(0, namesMax).join(", ")}${more}`;
  });
}

function describeRemain({ kind, name, unreachableOn: host }: Remain): string {
  const shown = kind === "jobs" ? jobName(name) : name;
  if (host === undefined) return shown;
  return `${shown} (a task stays until the unreachable agent ${host} returns, or an operator runs \`tepui agents mark-gone ${host}\`)`;
}
