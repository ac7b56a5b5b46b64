// A real Ceph for simulated machines. While a client is frozen or cut off from Ceph, `mount -o loop` hangs on the whole host,
// so a test that does either must run alone.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { CephAccess } from "../../../../src/kernel/volumes/rbd.ts";
import type { Machine } from "../../../machines/machine.ts";
import { ensureCeph } from "./programs.ts";

export interface TestCeph {
  readonly access: CephAccess;
  /** Runs a script as Ceph's admin, in the directory that has `osd.pid`. */
  run(script: string): Promise<string>;
}

/** Call it after each boot. */
export async function installCeph(machine: Machine): Promise<void> {
  await machine.run(`set -e; cp ${await ensureCeph()}/* /usr/local/bin; mv /usr/local/bin/{rbd,real-rbd}
    mount -t tmpfs tmpfs /sys/bus; mkdir -p /sys/bus/rbd/devices`);
  await machine.write(
    "/usr/local/bin/rbd",
    readFileSync(new URL("./rbd.sh", import.meta.url), "utf8"),
    0o755,
  );
}

/** The daemons exit with the machine. */
export async function startCeph(machine: Machine): Promise<TestCeph> {
  await installCeph(machine);
  const cwd = "/run/test-ceph";
  const key = await machine.run(
    `bash '${join(import.meta.dirname, "start-ceph.sh")}' ${cwd} ${machine.address}`,
  );
  return {
    access: { monitors: [machine.address], user: "tepui", key: key.trim() },
    run: (script) => machine.run(script, { cwd, env: { CEPH_CONF: `${cwd}/ceph.conf` } }),
  };
}
