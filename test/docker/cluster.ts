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

export interface DockerSite extends SetupCluster {
  /** Runs `tepui docker context` with these credentials, in a home directory named `user`. */
  connect(user: string, credentials: Environment, flags?: string): Promise<DockerClient>;
}

export interface DockerCluster extends DockerSite {
  readonly client: DockerClient;
}

export async function configure({ workstation }: Site, production: string, masters = 3): Promise<void> {
  async function change(file: string, settings: object): Promise<void> {
    const before = JSON.parse(await workstation.read(file));
    await workstation.write(file, JSON.stringify({ ...before, ...settings }));
  }
  for (let number = 1; number <= masters; number++) {
    await change(join(production, `m${number}`, "master.json"), MASTER_SETTINGS);
    await change(join(production, `m${number}`, "services.json"), { "docker-builder-image": BUILDER_IMAGE });
  }
}

export async function startDockerSite(options: SetupClusterOptions): Promise<DockerSite> {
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
  return { ...cluster, connect };
}

/** Creates the namespace, and connects its developer kim. */
export async function withDeveloper(
  site: DockerSite,
  namespace: string,
  home = namespace,
): Promise<DockerCluster> {
  await site.workstation.run(`tepui namespace create ${namespace} --allow user-namespaces`, {
    env: site.admin,
  });
  return { ...site, client: await site.connect(home, await site.member("kim", namespace, "developer")) };
}

export async function startDockerCluster(options: SetupClusterOptions = {}): Promise<DockerCluster> {
  const site = await startDockerSite(options);
  try {
    await pushBuilderImage(site);
    return await withDeveloper(site, "shop", "kim");
  } catch (error) {
    await site.destroy();
    throw error;
  }
}
