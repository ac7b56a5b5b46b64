// Decides whether a bind mount of Docker's socket means the namespace's Engine API or a path on the agent.
import { posix } from "node:path";
import { isWithinAny } from "../../../contract/workload-policy/host-paths.ts";
import type { EngineBase } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError } from "../http/errors.ts";

const SOCKET_PATHS = ["/var/run/docker.sock", "/run/docker.sock"];

export type SocketTest = (source: string) => boolean;

/**
 * Outside namespaces, and where only the rule host-mounts allows the path, it is the agent's. Otherwise it is the API,
 * so that a refusal names the rule docker-socket.
 * @param sources of the request's bind mounts
 */
export async function socketTestOf(
  { namespaces }: EngineBase,
  namespace: string,
  sources: readonly string[],
): Promise<SocketTest> {
  const isSocket = (source: string) =>
    SOCKET_PATHS.includes(posix.resolve("/", source)) && source.startsWith("/");
  // An operator may have changed the policy a moment ago, and the container keeps this decision.
  if (sources.some(isSocket)) await namespaces.refresh();
  const policy = namespaces.current.policies.get(namespace);
  return (source) =>
    policy !== undefined &&
    isSocket(source) &&
    (policy.dockerSocket === true || !isWithinAny(policy.hostMounts, source));
}

/** The socket has a developer's rights, so a user whom ACL rules restrict within the namespace must not get it. */
export async function authorizeSocket({ rights, namespace }: Caller): Promise<void> {
  const asRoot = { users: ["root"], secrets: [], volumes: [] };
  await rights?.loadUserVerdicts(asRoot);
  const rejection = rights?.checkAllBelow(`/${namespace}`) ?? rights?.checkLaunch(asRoot);
  if (rejection === undefined) return;
  const message = `Mounting Docker's socket needs all rights of a developer of the namespace. ${rejection.body.message}`;
  throw new EngineError(rejection.status, message);
}
