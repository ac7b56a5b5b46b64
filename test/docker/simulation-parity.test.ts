// A simulation gives a stack the same definitions as `docker stack deploy` gives it on a real, secured cluster.
// Guards: nothing.
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { writeBundle } from "../../src/host/bundle/write-bundle.ts";
import { assertDefined } from "../../src/kernel/assert.ts";
import { type Cluster, simulate } from "../../src/testkit/index.ts";
import { momentsOf } from "../forks/moments.ts";
import { ensureDockerClients } from "../support/programs.ts";
import { type DockerSite, startDockerSite, withDeveloper } from "./cluster.ts";

const OPTIONS = { seed: 1, shrinkFor: 0, quiet: true };
const COMPOSE = `
x-common: &common { image: busybox, init: true, command: "sh -c 'sleep 9999'" }
services:
  web:
    <<: *common
    env_file: settings
    environment: { LEVEL: "\${UNSET_LEVEL:-3}" }
    ports: ["8000:80"]
    networks: { default: {}, back: { aliases: [www] } }
    configs: [{ source: site, target: /site.conf, mode: 0440 }]
    healthcheck: { test: [CMD, "true"], interval: 2s, retries: 5 }
    deploy:
      replicas: 2
      resources: { limits: { memory: 128M }, reservations: { cpus: "0.2", memory: 64M } }
      update_config: { order: start-first, delay: 2s }
  db:
    <<: *common
    networks: [back]
    secrets: [password]
    volumes: ["data:/data"]
    stop_grace_period: 1m30s
  monitor: { <<: *common, deploy: { mode: global } }
  files: { <<: *common, volumes: ["./settings:/settings:ro"] }
networks: { back: { internal: true } }
volumes: { data: {} }
secrets: { password: { file: settings } }
configs: { site: { file: settings } }
`;

let site: DockerSite;
beforeAll(async () => {
  site = await startDockerSite({ masters: 1 });
});
afterAll(() => site?.destroy());

/** Omits ids and digests, and the service ports, which depend on the random order of the requests. */
function definitionsIn(cluster: Cluster): readonly object[] {
  const definitions = ["web", "db", "monitor"].map((name) => cluster.service(`shop/blog/${name}`).definition);
  return JSON.parse(JSON.stringify(definitions).replaceAll(/@sha256:\w+/g, ""), (key, value) =>
    key.startsWith("TEPUI_DOCKER_") || key === "servicePort" ? undefined : value,
  );
}

test("a new simulated stack equals the real one, and a fork finds nothing to change", async () => {
  const { client } = await withDeveloper(site, "shop");
  const directory = join(client.env.HOME ?? "", "blog");
  await site.workstation.write(join(directory, "compose.yaml"), COMPOSE);
  await site.workstation.write(join(directory, "settings"), "COLOR=red\n");
  await client.run(`cd ${directory}; docker stack deploy --detach=false --compose-file compose.yaml blog`);
  const master = assertDefined(site.masters[0], "a master");
  const [log, bundle] = [master.path("/var/lib/tepui/master"), join(directory, "bundle.tepui")];
  const last = (await momentsOf(log)).at(-1)?.index ?? 0;
  await writeBundle({ dataDirectory: log, file: bundle, first: last, last });
  const apply = (cluster: Cluster) => cluster.apply(join(directory, "compose.yaml"), { namespace: "shop" });
  const [docker = ""] = await ensureDockerClients();
  vi.stubEnv("PATH", `${dirname(docker)}:${process.env.PATH}`);

  let real: readonly object[] = [];
  let agents = 0;
  await simulate({ ...OPTIONS, from: log }, async (cluster) => {
    [real, agents] = [definitionsIn(cluster), cluster.agents().length];
    expect((await apply(cluster)).changed).toEqual([]);
  });
  await simulate({ ...OPTIONS, agents, namespaces: { shop: {} } }, async (cluster) => {
    await apply(cluster);
    expect(definitionsIn(cluster)).toEqual(real);
  });
  await simulate({ ...OPTIONS, from: bundle }, async (cluster) => {
    const volumes = cluster.volumes();
    await apply(cluster);
    // This is an update, which adapts the upgrade strategy of the global service to its number of tasks.
    const upgradeStrategy = { maximumOverCapacity: 0, minimumHealthCapacity: expect.closeTo(1 - 1 / agents) };
    expect(definitionsIn(cluster)).toEqual(real.with(2, { ...real[2], upgradeStrategy }));
    expect(cluster.volumes()).toEqual(volumes);
  });
});
