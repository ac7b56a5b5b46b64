// What to tell a user whose bind mount cannot work on a cluster.
import { type Denial, describeDenials, violationOf } from "../../../contract/workload-policy/violation.ts";
import { partition } from "../../../kernel/lists.ts";
import type { Container, ContainerDefinition } from "../model.ts";
import { RECREATE_ADVICE } from "../uploads/api.ts";
import { isSystemPath } from "../uploads/system-paths.ts";

const PROXY_ADVICE =
  "To upload a file or directory of your machine, use the local proxy: tepui docker context --proxy";

const SOCKET_ADVICE =
  "Containers get a Docker socket only in a namespace with the rule docker-socket. For Testcontainers, set TESTCONTAINERS_RYUK_DISABLED=true";

export function isDockerSocket(path: string): boolean {
  return path.endsWith("/docker.sock");
}

export function missingBindMessage({ agentIds }: ContainerDefinition, source: string): string {
  const message = `invalid mount config for type "bind": bind source path does not exist: ${source}`;
  if (isDockerSocket(source)) return `${message}. ${SOCKET_ADVICE}`;
  if (agentIds !== undefined) return message;
  return `${message}. The container runs on an agent, which does not have the client's files. ${PROXY_ADVICE}`;
}

/** Allowing a path of the client's machine on the agents would not help. */
export function isClientPath({ rule, value }: Denial): boolean {
  return rule === "host-mounts" && value !== undefined && !isSystemPath(value);
}

export function explainDenials(
  namespace: string,
  denials: readonly Denial[],
  { mounts }: ContainerDefinition,
): string {
  const [paths, others] = partition(denials, isClientPath);
  const advice = paths.map(({ value }) =>
    mounts.some(({ Type, Source }) => Type === "bind" && Source === value)
      ? PROXY_ADVICE
      : "For a directory of your machine, use a bind mount instead of a volume with o=bind",
  );
  const ofPaths = [
    describeDenials(namespace, paths),
    ...new Set(advice),
    "Only a path that the agents have needs that rule",
  ];
  return [paths.length === 0 ? [] : ofPaths, violationOf(namespace, others)?.message ?? []].flat().join(". ");
}

/** Returns a message with the user's path and the remedy if a launch failed because a bind mount's source is missing. */
export function explainMissingBind(
  { definition }: Pick<Container, "definition">,
  failure: string,
): string | undefined {
  const overFile = definition.mounts.find(
    ({ Destination, options }) =>
      options?.upload === "directory" &&
      failure.includes("not a directory") &&
      failure.includes(`"${Destination}"`),
  );
  if (overFile !== undefined)
    return `cannot mount a directory over the image's file ${overFile.Destination}: ${overFile.Source} is a directory, or does not exist and is therefore mounted as an empty one. Make it a file. ${RECREATE_ADVICE}`;
  const missing = definition.mounts.find(
    ({ Type, Source }) => Type === "bind" && failure.includes("ENOENT") && failure.includes(`'${Source}'`),
  );
  return missing && missingBindMessage(definition, missing.Source);
}
