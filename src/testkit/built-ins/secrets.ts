import type { ClusterWorld } from "../world.ts";
import { TIMEOUT_MS, waitForDeployments, withRetries } from "./requests.ts";

/** Both requests can be repeated. */
export async function setSecret(
  world: ClusterWorld,
  name: string,
  value: string,
  restart: boolean,
): Promise<void> {
  const path = encodeURIComponent(name);
  await withRetries(world, (client) => client.send("PUT", `/v2/secrets/${path}`, { value }));
  if (!restart) return;
  const { updated } = await withRetries(world, (client) =>
    client.send("POST", `/v2/secret-rollouts/${path}`),
  );
  await waitForDeployments(
    world,
    updated.flatMap(({ kind, id }) => (kind === "service" ? id : [])),
    TIMEOUT_MS,
  );
}
