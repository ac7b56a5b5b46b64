// The machine with the volumes of a service, a job, a container and a pod dies. A developer gets the remedy from
// `tepui why`, and no restore falls back to an older backup by itself.
// Guards: data.

import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { VolumeInfo } from "../../../src/contract/named-volumes.ts";
import { createClient, type DockerClient, installDockerCli } from "../../docker/client.ts";
import { CREATE, type KubernetesSite, startKubernetesSite } from "../../kubernetes/cluster.ts";
import { createQuickRepository } from "./quick-repository.ts";

const POLL = { timeout: 90_000, interval: 2_000 };
const AGE = String.raw`from 20\S+ \([\d.]+ (s|min) old\)`;
const CLAIM = {
  kind: "PersistentVolumeClaim",
  metadata: { name: "data" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Mi" } } },
};

let site: KubernetesSite;
let client: DockerClient;
let claim: string;
let [older, newest] = ["", ""];

const run = (script: string) => client.run(`exec 2>&1\n${script}`);
const asAdmin = (script: string) => site.workstation.run(`set -e\n${script}`, { env: site.admin });
const apply = (object: object) =>
  site.run(`echo '${JSON.stringify({ apiVersion: "v1", ...object })}' | kubectl apply -f -`);
const backUp = async (name: string): Promise<string> =>
  JSON.parse(await site.run(`tepui volume backup ${name} --json`)).newest.backupId;

function pod(name: string) {
  const volumeMounts = [{ name: "data", mountPath: "/data" }];
  const containers = [{ name, image: "busybox", command: ["sleep", "1d"], volumeMounts }];
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
  return {
    kind: "Pod",
    metadata: { name },
    spec: { containers, volumes, nodeSelector: { "kubernetes.io/hostname": "host-3" } },
  };
}

async function expectRemedy(subject: string, volume: string): Promise<void> {
  await expect
    .poll(() => run(`tepui why ${subject}`), POLL)
    .toMatch(new RegExp(`${AGE}.*tepui volume restore ${volume}`));
}

beforeAll(async () => {
  site = await startKubernetesSite({ masters: 1 });
  await installDockerCli(site);
  client = await createClient(site.workstation, "kim", "", site.developer);
  await createQuickRepository(`${site.directory}/backups`, "correct horse");
  await asAdmin(`echo 'correct horse' | tepui volume repository ${site.directory}/backups --repository-password-file -
    tepui agents deactivate host-3`);
  await site.run(CREATE);
  await asAdmin("tepui agents reactivate host-3");
  await apply(CLAIM);
  await vi.waitFor(() => apply(pod("first")), POLL);
  await run(`for name in rows results notes scratch; do tepui volume create $name --agent host-3; done
    tepui job run --detach --name long --mem 32 -v results:/data -v scratch:/scratch --image busybox -- sleep 1d
    tepui service run db --mem 32 -v rows:/data --image busybox -- sleep 1d
    tepui docker context; docker run -d --name app -v notes:/data busybox sleep 1d`);
  await vi.waitFor(() => site.run("kubectl exec first -- true"), POLL);
  const volumes: readonly VolumeInfo[] = JSON.parse(await site.run("tepui volume ls --json"));
  claim = volumes.find(({ name }) => !/\/(rows|results|notes|scratch)$/.test(name))?.name ?? "";
  [older, newest] = [await backUp("rows"), await backUp("rows")];
  for (const name of ["results", "notes", claim]) await backUp(name);
  await site.servers[2]?.powerOff();
});

afterAll(() => site?.destroy());

test.each([
  ["db", "rows"],
  ["long", "results"],
  ["app", "notes"],
])("why %s gives the command and the age of the backup", (subject, volume) =>
  expectRemedy(subject, `platform/${volume}`),
);

test("so does why for a pod that ran there, and for one that waits for the claim", async () => {
  await expectRemedy("default/first", claim);
  await apply(pod("second"));
  await expectRemedy("default/second", claim);
});

test("doctor lists the service that waits for its volume", async () => {
  await expect
    .poll(() => asAdmin("tepui doctor cluster || true"), POLL)
    .toContain("platform/db waits for its volume on the unreachable agent host-3");
});

test("without a backup, both commands say so and name the other remedies", async () => {
  const remedy = /mark-gone.*no recorded backup.*tepui volume rm platform\/scratch/;
  expect(await run("tepui why long")).toMatch(remedy);
  await expect(run("tepui volume restore scratch")).rejects.toThrow(remedy);
});

test("a restore refuses to skip a backup with a truncated snapshot, and its advice works", async () => {
  await asAdmin(`truncate -s 100 ${join(site.directory, "backups/snapshots", newest)}*`);
  for (const server of site.servers.slice(0, 2)) await server.run("rm -rf /var/lib/tepui/*/backups/cache");
  const command = `tepui volume restore platform/rows --id ${older}`;
  const refusal = new RegExp(`Backup ${newest} .* is damaged.* ${older} ${AGE}.*${command}`);
  await expect(run("tepui volume restore rows")).rejects.toThrow(refusal);
  await expect(asAdmin("tepui volume repository --check")).rejects.toThrow(
    new RegExp(`damaged: .*snapshots/${newest}.*\\n  \\| `),
  );
  await expect(run("tepui volume restore rows")).rejects.toThrow(refusal);
  expect(await run(command)).toMatch(new RegExp(`The backup is ${AGE}`));
  expect(await run("tepui volume restore notes")).toContain("Restored volume");
  await vi.waitFor(() => run("tepui exec db -- true"), POLL);
  await backUp("rows");
  await asAdmin(`rm ${join(site.directory, "backups/snapshots", newest)}*
    tepui volume repository --prune; tepui volume repository --check`);
});
