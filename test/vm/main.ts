// `npm run test:vm` boots Debian 13 with the .deb and the user data that `tepui setup` writes, and checks what only a real kernel
// and systemd can show. It needs root to build the image. TEPUI_TEST_KEEP=1 keeps the VMs' disks and console logs.
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command, Option } from "commander";
import { ensurePrograms } from "../support/programs.ts";
import { PARTS, type Part, runChecks } from "./checks.ts";
import { writeDisks, writeKubernetesDisk } from "./disks.ts";
import { Guest } from "./guest.ts";
import { debianImage } from "./image.ts";
import { bootVm, type VmOptions } from "./qemu.ts";

const LOGS = `tail -30 /var/log/cloud-init-output.log; journalctl --no-pager --lines=100 --unit='tepui-*'
find /var/lib/tepui/agent -path '*/executors/*' -type f '(' -name stderr -o -name '*.log' ')' -exec tail -n 15 {} +`;

const ALL_PARTS = Object.keys(PARTS) as Part[];
const { only } = new Command("npm run test:vm --")
  .addOption(new Option("--only <parts...>", "the parts to run").choices(ALL_PARTS).default(ALL_PARTS))
  .parse()
  .opts<{ only: readonly Part[] }>();

async function runInVm(parts: readonly Part[], options: VmOptions): Promise<void> {
  await mkdir(options.dir);
  const vm = await bootVm(options);
  const guest = new Guest(vm.guestAgentSocket);
  try {
    await runChecks(guest, parts);
  } catch (error) {
    process.stderr.write(`${await guest.run(LOGS).catch(String)}\n`);
    throw error;
  } finally {
    await vm.powerOff();
  }
}

await ensurePrograms(["busybox", "mkfs.ext4", "mmdebstrap", "qemu-img", "qemu-system-x86_64", "xorrisofs"]);
const dir = await mkdtemp(join(tmpdir(), "tepui-vm-"));
try {
  process.stdout.write(`Building the image and the package in ${dir}\n`);
  const [image, isos] = await Promise.all([debianImage(), writeDisks(dir)]);
  const parts = ALL_PARTS.filter((part) => part !== "kubernetes" && only.includes(part));
  if (parts.length > 0) await runInVm(parts, { image, dir: join(dir, "vm"), isos, hasVirtualClock: false });
  // Kubernetes has a VM of its own, because its programs' fixed timeouts need the virtual clock.
  if (only.includes("kubernetes")) {
    const disks = [...isos, await writeKubernetesDisk(dir)];
    await runInVm(["kubernetes"], {
      image,
      dir: join(dir, "kubernetes-vm"),
      isos: disks,
      hasVirtualClock: true,
    });
  }
} finally {
  if (process.env.TEPUI_TEST_KEEP !== "1") await rm(dir, { recursive: true });
}
