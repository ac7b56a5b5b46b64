// Builds the Debian 13 disk image for the VM test. It resembles a cloud image that already has Tepui's dependencies, because the
// VM has no network card. Tepui itself is not in it.
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { copyFile, mkdir, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);

export const VM_ADDRESS = "10.0.0.1";
/** The VM mounts the disk with this label at `FILES_DIR`. */
export const FILES_LABEL = "files";
export const FILES_DIR = "/media/files";
export const KUBERNETES_LABEL = "kubernetes";

const PACKAGES = [
  ...["linux-image-cloud-amd64", "systemd", "systemd-sysv", "udev", "dbus", "kmod", "e2fsprogs", "xfsprogs"],
  ...["cloud-init", "qemu-guest-agent", "ca-certificates", "curl", "procps", "zstd", "libatomic1"],
  // The dynamically linked busybox is Debian's default.
  ...[
    "containerd",
    "runc",
    "containernetworking-plugins",
    "iptables",
    "nftables",
    "conntrack",
    "iproute2",
    "busybox",
    "wireguard-tools",
    "nfs-kernel-server",
    "samba",
  ],
  ...["ceph-common", "ceph-mon", "ceph-osd"],
];

const UNUSED_UNITS = ["smbd", "nmbd", "ceph.target", "ceph-crash", "rbdmap", "lvm2-monitor", "smartmontools"];

const FILES: Readonly<Record<string, string>> = {
  "etc/hostname": "debian\n",
  "etc/hosts": "127.0.0.1 localhost debian\n",
  "etc/resolv.conf": "",
  "etc/fstab": `LABEL=${FILES_LABEL} ${FILES_DIR} iso9660 ro,nofail 0 0\n`,
  // One virtual CPU is too little to offer.
  "etc/default/tepui": "TEPUI_RESOURCES=cpus:4\n",
  // With only this data source, cloud-init never contacts a metadata address.
  "etc/cloud/cloud.cfg.d/90-test.cfg":
    "datasource_list: [ConfigDrive]\nnetwork: {config: disabled}\nssh_genkeytypes: []\n",
  "etc/systemd/network/lan.netdev": "[NetDev]\nName=lan\nKind=dummy\n",
  "etc/systemd/network/lan.network": `[Match]\nName=lan\n[Network]\nAddress=${VM_ADDRESS}/24\nLinkLocalAddressing=no\n`,
  // Under software emulation, udev can take longer than the default 90 s to report the disks.
  "etc/systemd/system.conf.d/slow.conf": "[Manager]\nDefaultDeviceTimeoutSec=600\n",
};

export interface Image {
  readonly disk: string;
  readonly kernel: string;
  readonly initrd: string;
}

/** Returns the cached image, or builds it in about two minutes. Needs root. */
export async function debianImage(): Promise<Image> {
  const recipe = createHash("sha256").update(JSON.stringify([PACKAGES, FILES]));
  const dir = join(tmpdir(), `tepui-vm-image-${recipe.digest("hex").slice(0, 12)}`);
  if (!existsSync(dir)) {
    await build(`${dir}.new`);
    await rename(`${dir}.new`, dir);
  }
  return imageIn(dir);
}

function imageIn(dir: string): Image {
  return { disk: join(dir, "disk.img"), kernel: join(dir, "vmlinuz"), initrd: join(dir, "initrd.img") };
}

async function build(dir: string): Promise<void> {
  const root = join(dir, "root");
  const image = imageIn(dir);
  await rm(dir, { recursive: true, force: true });
  await mkdir(dir);
  await run("mmdebstrap", ["--quiet", "--variant=apt", `--include=${PACKAGES.join(",")}`, "trixie", root]);
  for (const [path, text] of Object.entries(FILES)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  }
  await run("chroot", [root, "systemctl", "enable", "systemd-networkd"]);
  // Only the NFS part needs these units, and they would slow every boot.
  await run("chroot", [
    root,
    "systemctl",
    "disable",
    "nfs-server",
    "nfs-client.target",
    "rpcbind",
    "rpcbind.socket",
  ]);
  await run("chroot", [root, "systemctl", "mask", ...UNUSED_UNITS]);
  await copyFile(join(root, "vmlinuz"), image.kernel);
  await copyFile(join(root, "initrd.img"), image.initrd);
  await run("mkfs.ext4", ["-q", "-d", root, image.disk, "12G"]);
  await rm(root, { recursive: true });
}

/** Writes an ISO 9660 disk with the contents of a directory. */
export async function writeIso(path: string, label: string, dir: string): Promise<void> {
  await run("xorrisofs", ["-quiet", "-rational-rock", "-joliet", "-volid", label, "-output", path, dir]);
}
