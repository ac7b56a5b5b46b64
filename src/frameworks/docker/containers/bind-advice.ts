// What to tell a user whose bind mount cannot work on a cluster.
import type { Container, ContainerDefinition } from "../model.ts";

export const BIND_ALTERNATIVES =
  "Instead of a bind mount, use a named volume for data, `configs` with `content` in a Compose file, " +
  "an image that is built with the files, or `docker cp` into the created container";

const SOCKET_ADVICE =
  "Agents have no Docker socket. For Testcontainers, set TESTCONTAINERS_RYUK_DISABLED=true";

export function isDockerSocket(path: string): boolean {
  return path.endsWith("/docker.sock");
}

export function missingBindMessage({ agentIds }: ContainerDefinition, source: string): string {
  const message = `invalid mount config for type "bind": bind source path does not exist: ${source}`;
  if (isDockerSocket(source)) return `${message}. ${SOCKET_ADVICE}`;
  if (agentIds !== undefined) return message;
  return `${message}. The container runs on an agent, which does not have the client's files. ${BIND_ALTERNATIVES}`;
}

/** Returns Docker's message and the alternatives if a launch failed because the agent lacks a bind mount's source. */
export function explainMissingBind(
  { definition }: Pick<Container, "definition">,
  failure: string,
): string | undefined {
  const missing = definition.mounts.find(
    ({ Type, Source }) => Type === "bind" && failure.includes("ENOENT") && failure.includes(`'${Source}'`),
  );
  return missing && missingBindMessage(definition, missing.Source);
}
