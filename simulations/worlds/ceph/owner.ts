// The user who deploys the service of the Ceph world, and removes it with its volumes.
import { Volumes } from "../../../src/frameworks/sdk/index.ts";
import { errorMessage } from "../../../src/kernel/errors.ts";
import { withRetries } from "../../../src/testkit/built-ins/requests.ts";
import type { Cluster } from "../../../src/testkit/types.ts";
import type { ClusterWorld } from "../../../src/testkit/world.ts";
import { CheckFailure } from "../../checkers/check.ts";

export const SERVICE = "/db";
const ATTEMPTS_MAX = 150;

export class Owner {
  readonly #cluster: Cluster;
  readonly #world: ClusterWorld;
  readonly #volumes: readonly string[];
  #version = 0;

  constructor(cluster: Cluster, world: ClusterWorld, volumes: readonly string[]) {
    this.#cluster = cluster;
    this.#world = world;
    this.#volumes = volumes;
  }

  /** Whether the masters do not have the service. */
  async isForgotten(): Promise<boolean> {
    const { apps } = await withRetries(this.#world, (client) =>
      client.get<{ readonly apps: readonly unknown[] }>("/v2/apps"),
    );
    return apps.length === 0;
  }

  /** Each call makes a new version. */
  async deploy(): Promise<void> {
    const volumes = this.#volumes.map((name) => ({ name, containerPath: `/${name}`, driver: "rbd" }));
    const container = { docker: { image: `postgres:${++this.#version}` }, volumes };
    await this.#insist(() =>
      withRetries(this.#world, (client) =>
        client.send("PUT", `/v2/apps${SERVICE}?force=true`, { cpus: 1, mem: 64, container }),
      ),
    );
  }

  async removeAll(): Promise<void> {
    const volumes = new Volumes(this.#cluster.connection());
    await this.#insist(async () => {
      if (!(await this.isForgotten()))
        await withRetries(this.#world, (client) => client.send("DELETE", `/v2/apps${SERVICE}?force=true`));
      for (const { name } of (await volumes.list()).volumes) await volumes.remove(name);
    });
  }

  async #insist(request: () => Promise<unknown>): Promise<void> {
    for (let attempts = 1; ; attempts++) {
      const reason = await request().then(() => null, errorMessage);
      if (reason === null) return;
      if (attempts === ATTEMPTS_MAX)
        throw new CheckFailure("convergence", "a request is always refused", { reason });
      await this.#cluster.run("2 s");
    }
  }
}
