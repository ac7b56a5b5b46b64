// A secured cluster of three machines without a route out. Its user is a developer of the namespace `shop`, who reaches
// the Engine API from the workstation through `tepui docker context`.
import type { Environment } from "../machines/machine.ts";
import { type SetupCluster, type SetupClusterOptions, startSetupCluster } from "../machines/setup-cluster.ts";
import { createClient, type DockerClient, installDockerCli } from "./client.ts";

export interface DockerCluster extends SetupCluster {
  readonly client: DockerClient;
  /** Runs `tepui docker context` with these credentials, in a home directory named `user`. */
  connect(user: string, credentials: Environment, flags?: string): Promise<DockerClient>;
}

export async function startDockerCluster(options: SetupClusterOptions = {}): Promise<DockerCluster> {
  const cluster = await startSetupCluster(options);
  await installDockerCli(cluster);
  async function connect(user: string, credentials: Environment, flags = ""): Promise<DockerClient> {
    const client = await createClient(cluster.workstation, user, "", credentials);
    await client.run(`tepui docker context ${flags}`);
    const endpoint = await client.run("docker context inspect --format '{{.Endpoints.docker.Host}}'");
    return Object.assign(client, {
      env: Object.assign(client.env, { API_HOST: new URL(endpoint).hostname }),
    });
  }
  try {
    await cluster.workstation.run("tepui namespace create shop", { env: cluster.admin });
    const client = await connect("kim", await cluster.member("kim", "shop", "developer"));
    return { ...cluster, client, connect };
  } catch (error) {
    await cluster.destroy();
    throw error;
  }
}
