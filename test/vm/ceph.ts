// Checks the agent's driver with the kernel's Ceph client. Ceph runs in the same VM, without a Tepui cluster.
import assert from "node:assert/strict";
import type { Guest } from "./guest.ts";
import { FILES_DIR, VM_ADDRESS } from "./image.ts";
import { reboot } from "./lifecycle.ts";

/** Like a Ceph on other machines, it is away once the network has stopped. It saves its images at that moment. */
const CEPH_UNIT = `[Unit]
Before=network.target
Wants=network.target
After=systemd-networkd.service
[Service]
Type=oneshot
RemainAfterExit=yes
KillSignal=SIGKILL
Environment=CEPH_CONF=/var/tmp/ceph/ceph.conf
ExecStart=bash -c 'bash ${FILES_DIR}/start-ceph.sh /var/tmp/ceph ${VM_ADDRESS} > /run/ceph-key'
ExecStop=sh -c 'ls /sys/bus/rbd/devices > /var/tmp/attached'
ExecStop=rbd export volumes/tepui-container /var/tmp/container.img
ExecStop=rbd export volumes/tepui-process /var/tmp/process.img
`;

/** Both outlive their unit, as an agent's tasks do, and sync nothing. The container ignores SIGTERM. */
const TASKS = `volumes=/run/tepui-ceph/volumes/rbd
loop='while :; do echo > busy; sleep 1; done'
mkdir -p /run/container/usr /run/container/data; cp -P /bin /lib /lib64 /run/container
unshare --mount sh -c "mount --bind /usr /run/container/usr; mount --bind $volumes/tepui-container /run/container/data
  cd /run; mount --rbind container container; cd container; mkdir old; pivot_root . old
  cd /data; trap 'echo last > file' TERM; $loop" &
cd $volumes/tepui-process; sh -c "trap 'echo last > file; exit' TERM; $loop" &
cd /; exec sleep infinity`;

export function startCeph(guest: Guest): Promise<string> {
  const script = "cat > /run/systemd/system/test-ceph.service; systemctl start test-ceph; rbd --version";
  return guest.run(script, Buffer.from(CEPH_UNIT));
}

export async function checkReboot(guest: Guest): Promise<void> {
  await checkDriver("beforeReboot")(guest);
  await guest.run(
    `cat > /run/tasks.sh; systemd-run --unit=tepui-agent --property=KillMode=process sh /run/tasks.sh
    cd /run/tepui-ceph/volumes/rbd; timeout 60 sh -c 'until ls tepui-container/busy tepui-process/busy; do sleep 1; done'`,
    Buffer.from(TASKS),
  );
  await reboot(guest);
  assert.equal(await guest.run("cat /var/tmp/attached"), "");
  for (const name of ["container", "process"]) {
    assert.equal(await guest.run(`debugfs -R 'cat file' /var/tmp/${name}.img`), "last");
    assert.doesNotMatch(await guest.run(`dumpe2fs -h /var/tmp/${name}.img`), /needs_recovery/);
  }
}

/** @param names of checks in test/system/volumes/ceph/driver-checks.ts */
export function checkDriver(names: string): (guest: Guest) => Promise<void> {
  return async (guest) => {
    const access = { monitors: [VM_ADDRESS], user: "tepui", key: await guest.run("cat /run/ceph-key") };
    await guest.run(`CEPH_ACCESS='${JSON.stringify(access)}' timeout 600 ${FILES_DIR}/node ${FILES_DIR}/ceph.mjs ${names} ||
      { dmesg | tail -30; false; }`);
  };
}
