// `npm run test:vm` boots Debian 13 with the .deb and the user data that `tepui setup` writes, and checks what only a real kernel
// and systemd can show. It needs root to build the image. TEPUI_TEST_KEEP=1 keeps the VM's disk and console log.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ensurePrograms } from "../support/programs.ts";
import { runChecks } from "./checks.ts";
import { writeDisks } from "./disks.ts";
import { Guest } from "./guest.ts";
import { debianImage } from "./image.ts";
import { bootVm } from "./qemu.ts";

await ensurePrograms(["busybox", "mkfs.ext4", "mmdebstrap", "qemu-img", "qemu-system-x86_64", "xorrisofs"]);
const dir = await mkdtemp(join(tmpdir(), "tepui-vm-"));
process.stdout.write(`Building the image and the package in ${dir}\n`);
const [image, isos] = await Promise.all([debianImage(), writeDisks(dir)]);

const vm = await bootVm({ image, dir, isos, cpus: 2 });
const guest = new Guest(vm.guestAgentSocket);
try {
  await runChecks(guest);
} catch (error) {
  const logs = "tail -30 /var/log/cloud-init-output.log; journalctl --no-pager --lines=100 --unit='tepui-*'";
  process.stderr.write(`${await guest.run(logs).catch(String)}\n`);
  throw error;
} finally {
  await vm.powerOff();
  if (process.env.TEPUI_TEST_KEEP !== "1") await rm(dir, { recursive: true });
}
