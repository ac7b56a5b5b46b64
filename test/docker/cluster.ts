// A secured cluster of three machines without a route out. Its user is a developer of the namespace `shop`, who reaches
// the Engine API from the workstation through `tepui docker context`.
import { join } from "node:path";
import type { Environment } from "../machines/machine.ts";
import { type SetupCluster, type SetupClusterOptions, startSetupCluster } from "../machines/setup-cluster.ts";
import type { Site } from "../machines/site.ts";
import { BUILDER_IMAGE, pushBuilderImage } from "./builder-image.ts";
import { createClient, type DockerClient, installDockerCli } from "./client.ts";

/** The default of 75 s would dominate the test that loses a machine. */
const MASTER_SETTINGS = { "agent-reconnect-timeout": 20 };

export interface DockerCluster extends SetupCluster {
  readonly client: DockerClient;
  /** Runs `tepui docker context` with these credentials, in a home directory named `user`. */
  connect(user: string, credentials: Environment, flags?: string): Promise<DockerClient>;
}

async function configure({ workstation }: Site, production: string, masters = 3): Promise<void> {
  async function change(file: string, settings: object): Promise<void> {
    const before = JSON.parse(await workstation.read(file));
    await workstation.write(file, JSON.stringify({ ...before, ...settings }));
  }
  for (let number = 1; number <= masters; number++) {
    await change(join(production, `m${number}`, "master.json"), MASTER_SETTINGS);
    await change(join(production, `m${number}`, "services.json"), { "docker-builder-image": BUILDER_IMAGE });
  }
}

export async function startDockerCluster(options: SetupClusterOptions = {}): Promise<DockerCluster> {
  const prepare = (site: Site, production: string) => configure(site, production, options.masters);
  const cluster = await startSetupCluster({ prepare, ...options });
  await installDockerCli(cluster);
  async function connect(user: string, credentials: Environment, flags = ""): Promise<DockerClient> {
    const client = await createClient(cluster.workstation, user, "", credentials);
    const [endpoint = ""] = /tcp:[^,]+/.exec(await client.run(`tepui docker context ${flags}`)) ?? [];
    return Object.assign(client, {
      env: Object.assign(client.env, { API_HOST: new URL(endpoint).hostname }),
    });
  }
  try {
    await pushBuilderImage(cluster);
    await cluster.workstation.run("tepui namespace create shop --allow user-namespaces", {
      env: cluster.admin,
    });
    const client = await connect("kim", await cluster.member("kim", "shop", "developer"));
    return { ...cluster, client, connect };
  } catch (error) {
    await cluster.destroy();
    throw error;
  }
}
