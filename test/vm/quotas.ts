// Checks the project quotas of XFS and ext4, which the kernels of many build machines lack.
import assert from "node:assert/strict";
import { deployApp, IMAGE, inContainer, MASTER, request, SERVICES, sleeperPid } from "./cluster.ts";
import { servicesReady } from "./first-boot.ts";
import type { Guest } from "./guest.ts";

const MB = 1024 * 1024;
const SLEEPERS = { filled: 400_001, resized: 400_002, layer: 400_003 };
const VOLUMES = "/var/lib/tepui/agent/volumes";

/** The entries in fstab keep containerd's data in place for the parts that reboot. */
export async function mountFileSystems(guest: Guest): Promise<void> {
  await guest.run(`systemctl stop tepui-agent containerd
    truncate --size 1G /xfs.img /ext4.img
    mkfs.xfs -q /xfs.img; mkfs.ext4 -q -O quota,project /ext4.img
    mkdir -p ${VOLUMES}; mv /var/lib/containerd /containerd; mkdir /var/lib/containerd
    echo '/xfs.img /var/lib/containerd xfs loop,prjquota 0 0' >> /etc/fstab
    echo '/ext4.img ${VOLUMES} ext4 loop,prjquota 0 0' >> /etc/fstab
    mount /var/lib/containerd; mount ${VOLUMES}
    cp -a /containerd/. /var/lib/containerd
    systemctl start containerd tepui-agent`);
  await servicesReady(guest);
}

const fill = (file: string) => `dd if=/dev/zero of=${file} bs=1M count=40 conv=fsync`;

async function assertFilledTo(
  guest: Guest,
  sleeper: number,
  file: string,
  megabytes: number,
): Promise<string> {
  const pid = await sleeperPid(guest, sleeper);
  const written = Number(await guest.run(`stat -c %s /proc/${pid}/root${file}`)) / MB;
  assert.ok(written > megabytes - 3 && written <= megabytes, `${written} MB of ${megabytes} MB`);
  return pid;
}

export async function checkVolume(guest: Guest): Promise<void> {
  await deployApp(guest, "filler", {
    cmd: `${fill("/data/file")}; sleep ${SLEEPERS.filled}; ${fill("/data/file")}; sleep ${SLEEPERS.resized}`,
    container: { docker: { image: IMAGE }, volumes: [{ name: "data", containerPath: "/data", size: 10 }] },
  });
  const pid = await assertFilledTo(guest, SLEEPERS.filled, "/data/file", 10);
  await request(guest, "PUT", `${MASTER}/tepui/v1/volumes?name=data&owner=services`, { size: 20 });
  await guest.run(
    `timeout 600 sh -c "until xfs_quota -x -f -c 'report -p' ${VOLUMES} | grep -qw 20480; do sleep 5; done"; kill ${pid}`,
  );
  await assertFilledTo(guest, SLEEPERS.resized, "/data/file", 20);
  await request(guest, "DELETE", `${SERVICES}/v2/apps/filler?force=true`);
}

export async function checkLayer(guest: Guest): Promise<void> {
  // A change to a file of the image passes through the overlay's work directory. The sandbox counts toward `disk` too, so
  // the task frees the space and leaves an empty file of the size that it reached.
  const report = "size=$(stat -c %s /file); rm /file; truncate -s $size /report";
  const cmd = `touch /etc/passwd && ${fill("/file")}; ${report}; sleep ${SLEEPERS.layer}`;
  await deployApp(guest, "layer", { cmd, disk: 20, ...inContainer });
  await assertFilledTo(guest, SLEEPERS.layer, "/report", 20);
  await request(guest, "DELETE", `${SERVICES}/v2/apps/layer?force=true`);
}
