// Boots a disk image in QEMU, without a network card.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Image } from "./image.ts";

export interface VmOptions {
  readonly image: Image;
  /** Receives the VM's changes to the disk, its console log and the guest agent's socket. */
  readonly dir: string;
  /** Additional read-only disks. */
  readonly isos: readonly string[];
  readonly kernelArguments?: string;
  /** The CPU model to emulate without KVM. */
  readonly cpu?: string;
}

export interface Vm {
  readonly guestAgentSocket: string;
  powerOff(): Promise<void>;
}

const MEMORY_MB = 4096;
/** Some nested hypervisors offer /dev/kvm without hardware support, and that is slower than emulation. */
const HAS_KVM = existsSync("/dev/kvm") && /\b(vmx|svm)\b/.test(readFileSync("/proc/cpuinfo", "utf8"));
/**
 * One CPU whose clock advances by a nanosecond per instruction. The guest then sees a slow real machine, however busy the
 * host is, and its timeouts do not expire because of the emulation.
 */
const EMULATED_CPU = ["-accel", "tcg,thread=single", "-smp", "1", "-icount", "shift=0"];

export async function bootVm({
  image,
  dir,
  isos,
  kernelArguments = "",
  cpu = "qemu64",
}: VmOptions): Promise<Vm> {
  const disk = join(dir, "disk.qcow2");
  const guestAgentSocket = join(dir, "guest-agent.sock");
  await promisify(execFile)("qemu-img", ["create", "-q", "-f", "qcow2", "-F", "raw", "-b", image.disk, disk]);
  const args = [
    HAS_KVM ? ["-accel", "kvm", "-cpu", "host", "-smp", "2"] : [...EMULATED_CPU, "-cpu", cpu],
    ["-m", String(MEMORY_MB), "-nic", "none", "-display", "none"],
    ["-kernel", image.kernel, "-initrd", image.initrd],
    ["-append", `root=/dev/vda rw console=ttyS0 mitigations=off ${kernelArguments}`],
    ["-serial", `file:${join(dir, "console.log")}`],
    ["-drive", `file=${disk},if=virtio,cache=unsafe`],
    isos.flatMap((iso) => ["-drive", `file=${iso},if=virtio,format=raw,readonly=on`]),
    ["-device", "virtio-rng-pci", "-device", "virtio-serial"],
    ["-chardev", `socket,id=guest,path=${guestAgentSocket},server=on,wait=off`],
    ["-device", "virtserialport,chardev=guest,name=org.qemu.guest_agent.0"],
  ].flat();
  const qemu = spawn("qemu-system-x86_64", args, { stdio: ["ignore", "inherit", "inherit"] });
  const exited = once(qemu, "exit");
  return {
    guestAgentSocket,
    async powerOff() {
      qemu.kill();
      await exited;
    },
  };
}
