// A secured cluster with a real S3 server and the image of Postgres. The volumes of host-1 are on Btrfs.
import { join } from "node:path";
import { expect, vi } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { postgresStandIn } from "../../images/databases.ts";
import { storeStandIns } from "../../images/stand-in.ts";
import { startSetupCluster, workDirectory } from "../../machines/setup-cluster.ts";
import type { Site } from "../../machines/site.ts";
import { ensureRclone } from "../../support/programs.ts";

export const SECRET_KEY = "your-secret-key";
export const BTRFS_IMAGE = "/var/lib/btrfs.img";

async function prepare(site: Site): Promise<void> {
  await storeStandIns(join(site.directory, "registry"), [await postgresStandIn()]);
  const server = assertDefined(site.servers[0], "host-1");
  await server.run(`set -e; truncate --size 1G ${BTRFS_IMAGE}; mkfs.btrfs -q ${BTRFS_IMAGE}
    dir=${workDirectory(site, server)}/volumes; mkdir -p $dir; mount -o loop ${BTRFS_IMAGE} $dir; btrfs quota enable $dir`);
}

/** The store keeps its objects in `s3` in the workstation's home directory. */
export async function startBackupCluster(masters = 3) {
  const cluster = await startSetupCluster({ prepare, masters });
  const { workstation, admin } = cluster;
  const address = `${workstation.address}:9000`;
  await workstation.run("mkdir s3; tepui namespace create shop; tepui namespace create bank", { env: admin });
  const serve = ["serve", "s3", "s3", "--addr", address, "--auth-key", `backup,${SECRET_KEY}`];
  // nsenter would stop together with its child, so a shell stands between them.
  const s3 = workstation.start("s3", [
    "sh",
    "-c",
    '"$@" & echo $! > s3.pid; wait',
    "sh",
    await ensureRclone(),
    ...serve,
  ]);
  await vi.waitFor(() => expect(s3.log()).toContain(address), { timeout: 60_000 });
  const shop = await cluster.member("kim", "shop", "developer");
  return { cluster, shop, location: `s3:http://${address}/backups/production` };
}
