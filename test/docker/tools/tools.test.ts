// OpenTofu, Ansible and Prometheus, set up as in the guide, for a namespace's developer.
// Guards: nothing.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ensureAnsible, ensureOpenTofu, ensurePrograms } from "../../support/programs.ts";
import { type DockerCluster, startDockerCluster } from "../cluster.ts";

const FILES = import.meta.dirname;
const GUIDE = readFileSync(join(import.meta.dirname, "../../../docs/guides/docker-tools.md"), "utf8");
const [tofu, ansible] = await Promise.all([ensureOpenTofu(), ensureAnsible()]);
let cluster: DockerCluster;

beforeAll(async () => {
  await ensurePrograms(["prometheus"]);
  cluster = await startDockerCluster({ masters: 1 });
  await cluster.client.run("docker pull busybox");
});
afterAll(() => cluster?.destroy());

const run = (script: string) => cluster.client.run(`eval "$(tepui docker context --env)"\n${script}`);

test("a second run of OpenTofu changes nothing", async () => {
  // The conda package files the provider under its former address.
  const plan = await run(`cp ${FILES}/main.tf .; PATH=$PATH:${tofu}/bin; export TF_CLI_ARGS=-no-color
    mkdir -p plugins/registry.opentofu.org; cp -rs ${tofu}/plugins/*/hashicorp plugins/registry.opentofu.org/kreuzwerker
    tofu init -plugin-dir plugins > /dev/null; tofu apply -auto-approve | tail -n 1; tofu plan`);
  expect(plan).toMatch(/8 added.*No changes/s);
});

test("a second run of Ansible changes nothing", async () => {
  const play = `eval "$(tepui docker context --env --proxy)"
    LC_ALL=C.UTF-8 ${ansible}/ansible-playbook --diff ${FILES}/playbook.yaml < /dev/null 2>&1 | cat`;
  expect(await run(play)).toMatch(/Domainname is ignored.*ok=6 +changed=6/s);
  expect(await run(play)).toMatch(/ok=6 +changed=0/);
});

test("a stack reports the options of services and networks that have no effect", async () => {
  const stack = {
    services: { web: { image: "busybox", command: "sleep 1000", logging: { driver: "syslog" } } },
    networks: { default: { driver_opts: { mtu: "1400" } } },
  };
  const deploy = `echo '${JSON.stringify(stack)}' | docker stack deploy -c - blog 2>&1`;
  expect(await run(`${deploy} --detach=false`)).toContain("LogDriver.Name is ignored");
  for (const command of ["docker stack ps --no-trunc blog", deploy])
    expect(await run(command)).toMatch(/LogDriver.Name is ignored.*blog_default: The option mtu is ignored/s);
});

test("Prometheus discovers containers and tasks", async () => {
  const [, config = ""] = /```yaml\n(.*?)```/s.exec(GUIDE) ?? [];
  const found = await run(`cp "$DOCKER_CERT_PATH"/*.pem .
    echo '${config}' | sed "s/10.0.0.1/$API_HOST/" > prometheus.yml
    docker run -d --name exporter --expose 9100 busybox sleep 1000; docker network create -d overlay scraped
    docker service create -q --name exporters --network scraped busybox sleep 1000
    for job in containers stacks; do promtool check service-discovery --timeout 10s prometheus.yml $job > $job & done
    wait; cat containers stacks`);
  expect(found).toContain('"__meta_docker_container_name": "/exporter"');
  expect(found).toContain('"__meta_dockerswarm_service_name": "exporters"');
});
