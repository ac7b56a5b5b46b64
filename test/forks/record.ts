// Records shop.tepui, the log of a secured cluster that the tests of forks start from. Needs root.
// Usage: node test/forks/record.ts test/forks/shop.tepui
import { copyFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import { createClient, installDockerCli } from "../docker/client.ts";
import { startSetupCluster } from "../machines/setup-cluster.ts";
import type { Site } from "../machines/site.ts";

const ZONES = { "m1/master": "a", "a1/agent": "a", "a2/agent": "b", "a3/agent": "c" };

const AS_ADMIN = `
tepui namespace create shop --guarantee cpus:2 --limit cpus:5 --allow host-network
tepui namespace create batch
tepui ingress --everywhere`;

const DEPLOY = `
printf sesame | tepui secret set shop/db-password
tepui service apply shop.yaml
tepui job run report --cron '* * * * *' --image busybox -- 'test -d /bin; sleep 3'
tepui docker context
docker run -d --name cache --restart always -v cache:/data busybox sleep 9999
docker run -d --name import busybox sh -c 'test -d /bin; sleep 20; exit 3'`;

/** The gang waits for the array, behind a hold. */
const QUEUE = `
tepui job run encode -d -n 3 --cpus 2 --time-limit 2m --image busybox -- 'test -d /bin; sleep 25'
tepui job run train -d --gang -n 3 --cpus 2 --image busybox -- 'test -d /bin; sleep 5'
tepui job run broken -d --image busybox -- 'test -d /bin; sleep 8; exit 7'`;

const UPDATE = `
tepui service update web -e DB=db2
sleep 35`;

async function prepare(site: Site, production: string): Promise<void> {
  await installDockerCli(site);
  for (const [name, zone] of Object.entries(ZONES)) {
    const file = join(production, `${name}.json`);
    const settings = JSON.parse(await site.workstation.read(file));
    const domain = { fault_domain: { region: "eu", zone } };
    await site.workstation.write(file, JSON.stringify({ ...settings, domain }));
  }
}

const [target = "shop.tepui"] = process.argv.slice(2);
const cluster = await startSetupCluster({ masters: 1, resources: "cpus:4;mem:4096;disk:8192", prepare });
try {
  const { workstation, masters } = cluster;
  await workstation.run(`set -e${AS_ADMIN}`, { env: cluster.admin });
  const kim = await createClient(workstation, "kim", "", await cluster.member("kim", "shop", "developer"));
  const lee = await cluster.member("lee", "batch", "developer");
  const definition = await readFile(join(import.meta.dirname, "shop.yaml"), "utf8");
  await kim.run(`set -e\ncat > shop.yaml <<'END'\n${definition}END${DEPLOY}`);
  await workstation.run(`set -e${QUEUE}`, { env: lee });
  await kim.run(`set -e${UPDATE}`);
  for (const master of masters) {
    await master.run("tepui log export /var/lib/tepui/master /run/shop.tepui");
    await copyFile(master.path("/run/shop.tepui"), target);
  }
} finally {
  await cluster.destroy();
}
