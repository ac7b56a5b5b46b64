// Checks the agent's driver with the kernel's Ceph client. Ceph runs in the same VM, without a Tepui cluster.
import type { Guest } from "./guest.ts";
import { FILES_DIR, VM_ADDRESS } from "./image.ts";

export function startCeph(guest: Guest): Promise<string> {
  return guest.run(
    `bash ${FILES_DIR}/start-ceph.sh /var/tmp/ceph ${VM_ADDRESS} > /run/ceph-key; rbd --version`,
  );
}

/** @param names of checks in test/system/volumes/ceph/driver-checks.ts */
export function checkDriver(names: string): (guest: Guest) => Promise<void> {
  return async (guest) => {
    const access = { monitors: [VM_ADDRESS], user: "tepui", key: await guest.run("cat /run/ceph-key") };
    await guest.run(`CEPH_ACCESS='${JSON.stringify(access)}' timeout 600 ${FILES_DIR}/node ${FILES_DIR}/ceph.mjs ${names} ||
      { dmesg | tail -30; false; }`);
  };
}
