// Tepui's clients on the workstation. Each signs in as a developer of a namespace, and is set up as its guide says.
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { createClient, installDockerCli } from "../../test/docker/client.ts";
import { CREATE, type KubernetesSite } from "../../test/kubernetes/cluster.ts";
import type { Environment } from "../../test/machines/machine.ts";
import { eventually } from "../../test/support/cluster.ts";
import type { Cleanup } from "../raft-vs-etcd/cleanup.ts";
import { startRemote } from "../scale/remote.ts";
import { type Client, untilSuccess } from "./probes.ts";
import type { StoreFunctions } from "./store-process.ts";

/** The test registry builds it from busybox. */
const IMAGE = "nginx";
const READY_TIMEOUT_MS = 180_000;

export interface User {
  readonly site: KubernetesSite;
  readonly env: Environment;
  run(script: string): Promise<string>;
}

/** Creates the namespace `shop` and its developer, and puts the image on every agent. */
export async function createUser(site: KubernetesSite): Promise<User> {
  await site.workstation.run("tepui namespace create shop", { env: site.admin });
  const env = await site.member("lee", "shop", "developer");
  const run = (script: string) => site.workstation.run(script, { env });
  await run(`tepui service run --name web --image ${IMAGE} --instances ${site.servers.length}`);
  return { site, env, run };
}

export async function storeClient({ site, env, run }: User, cleanup: Cleanup): Promise<Client> {
  const program = startRemote<StoreFunctions>(
    [...site.network.inside("workstation"), process.execPath, join(import.meta.dirname, "store-process.ts")],
    { PATH: process.env.PATH ?? "", ...env },
  );
  cleanup.add(async () => program.stop());
  await program.call("write", "first");
  return {
    async prepare() {
      const value = randomUUID();
      const delivered = program.call("delivered", value);
      // It may be rejected by the cleanup before anything waits for it.
      delivered.catch(() => undefined);
      return {
        write: () => untilSuccess(() => program.call("write", value)),
        watch: () => delivered,
        read: () => untilSuccess(() => run("tepui store get probe key")),
      };
    },
  };
}

export async function serviceClient({ run }: User): Promise<Client> {
  const scale = (instances: number) => untilSuccess(() => run(`tepui service scale web ${instances}`));
  return {
    async prepare() {
      await scale(1);
      return { service: () => scale(2) };
    },
  };
}

export async function jobClient({ run }: User): Promise<Client> {
  const job = () => untilSuccess(() => run(`tepui job submit --follow --image ${IMAGE} -- echo hello`));
  return { prepare: async () => ({ job }) };
}

export async function dockerClient({ site, env }: User): Promise<Client> {
  await installDockerCli(site);
  const shell = await createClient(site.workstation, "lee", "", env);
  await shell.run("tepui docker context");
  const docker = () => untilSuccess(() => shell.run(`docker run --rm ${IMAGE} echo hello`));
  return { prepare: async () => ({ docker }) };
}

export async function kubernetesClient({ site }: User): Promise<Client> {
  await site.run(`${CREATE} --replicas ${site.servers.length}`);
  const isReady = async () => {
    const [{ status }] = JSON.parse(await site.run("tepui kubernetes ls --json"));
    const replicas: readonly { readonly state: string }[] = status.controlPlane;
    return replicas.filter(({ state }) => state === "ready").length === site.servers.length;
  };
  const kubernetes = () => untilSuccess(() => site.run("kubectl create configmap probe-$SRANDOM"));
  return {
    async prepare() {
      await eventually("all API servers to be ready", isReady, READY_TIMEOUT_MS);
      return { kubernetes };
    },
  };
}
