// Generates the shell script that cloud-init runs once: it installs the package and starts the machine's units.
import { quote } from "../../agents/runtimes/process/shim-script.ts";
import { parseAddressOrThrow } from "../net/tcp-network.ts";

export interface InstallOptions {
  /** The .deb or tarball: an https URL, or a path on the image. Absent if the image has Tepui. */
  readonly package?: { readonly source: string; readonly sha256: string | null };
  /** Null for none. */
  readonly proxy?: string | null;
  /** Hosts and domains that bypass the proxy, besides the masters. */
  readonly proxyExceptions?: readonly string[];
}

export interface BootPlan {
  /** `host:port` of each. */
  readonly masters: readonly string[];
  readonly install: InstallOptions;
  readonly isMaster: boolean;
  readonly agent?: { readonly invitation: string; readonly ip?: string; readonly port?: number };
}

/** Heat replaces it with the ID of the master's volume. */
export const VOLUME_PLACEHOLDER = "TEPUI_VOLUME_ID";

const HEADER = `set -eu
fail() { echo "tepui: $*" >&2; exit 1; }`;

/** Cloud images start with empty package lists, with which apt-get would silently skip containerd. */
const INSTALL = `if [ -f /etc/default/tepui ]; then set -a; . /etc/default/tepui; set +a; fi
export http_proxy="\${http_proxy:-\${HTTP_PROXY:-}}" https_proxy="\${https_proxy:-\${HTTPS_PROXY:-}}" no_proxy="\${no_proxy:-\${NO_PROXY:-}}"
work=$(mktemp -d /var/tmp/tepui.XXXXXX)
trap 'rm -rf "$work"' EXIT
file=$work/tepui.deb
case $package in
/*) cp "$package" "$file" || fail "the image has no package at $package" ;;
*) curl -fsSL --retry 10 --retry-connrefused -o "$file" "$package" || fail "cannot download the package" ;;
esac
[ -z "$sha256" ] || echo "$sha256  $file" | sha256sum -c --status || fail "the package's SHA-256 checksum is not $sha256"
if [ "$(head -c 7 "$file" | tr -d '\\0')" = '!<arch>' ]; then
  export DEBIAN_FRONTEND=noninteractive
  command -v containerd >/dev/null || apt-get -q update || true
  apt-get -qy -o DPkg::Lock::Timeout=600 install "$file" || fail "apt-get cannot install the package"
else
  tar -xf "$file" -C "$work" --strip-components=1 || fail "the package is neither a .deb nor a tarball"
  sh "$work/install.sh"
fi`;

const REQUIRE_TEPUI = `command -v tepui >/dev/null ||
  fail "this image does not have Tepui: install it in the image, or generate the user data with --package"`;

/**
 * Nova uses the volume's ID as the disk's serial number, which virtio truncates to 20 characters. A disk is formatted
 * only if it begins with zeros, because blkid does not recognize a damaged file system either.
 */
const MOUNT_VOLUME = `mount_volume() {
  data=/var/lib/tepui/master
  for _ in $(seq 900); do
    for disk in /dev/disk/by-id/*"$(echo "$volume" | cut -c 1-20)"*; do [ ! -b "$disk" ] || break 2; done
    sleep 1
  done
  [ -b "$disk" ] || fail "volume $volume is not attached"
  if ! blkid -p "$disk" >/dev/null && cmp -s -n 1048576 "$disk" /dev/zero; then mkfs.ext4 -q "$disk"; fi
  uuid=$(blkid -p -s UUID -o value "$disk") && [ -n "$uuid" ] ||
    fail "volume $volume has data but no file system, and was not formatted"
  mkdir -p $data /etc/systemd/system/tepui-master.service.d
  grep -qs " $data " /etc/fstab || printf '\\nUUID=%s %s auto defaults,nofail 0 2\\n' "$uuid" $data >>/etc/fstab
  printf '[Unit]\\nRequiresMountsFor=%s\\n' $data >/etc/systemd/system/tepui-master.service.d/volume.conf
  mountpoint -q $data || mount "$disk" $data
  systemctl daemon-reload
}
volume=${VOLUME_PLACEHOLDER}
case $volume in TEPUI_*) ;; *) mount_volume ;; esac`;

export function bootScript({ masters, install, isMaster, agent }: BootPlan): string {
  const { package: file, proxy = null, proxyExceptions = [] } = install;
  const lines = [
    HEADER,
    ...(proxy === null ? [] : [proxyCommand(proxy, masters, proxyExceptions)]),
    ...(file === undefined ? [] : [`package=${quote(file.source)}`, `sha256=${file.sha256 ?? ""}`, INSTALL]),
    REQUIRE_TEPUI,
    ...(isMaster ? [MOUNT_VOLUME, "systemctl enable --now tepui-master tepui-services"] : []),
    ...(agent === undefined ? [] : [joinCommand(agent)]),
  ];
  return `${lines.join("\n")}\n`;
}

function proxyCommand(proxy: string, masters: readonly string[], exceptions: readonly string[]): string {
  const direct = ["localhost", "127.0.0.1", ...masters.map((master) => parseAddressOrThrow(master).host)];
  const variables = Object.entries({
    HTTP_PROXY: proxy,
    HTTPS_PROXY: proxy,
    NO_PROXY: [...direct, ...exceptions].join(","),
  });
  const lines = variables.map(([name, value]) => quote(`${name}=${quote(value)}`));
  // The URL may contain a password.
  return `(umask 077; printf '\\n%s' ${lines.join(" ")} '' >>/etc/default/tepui)`;
}

/** The invitation goes through a pipe, because every user can read a process's arguments. */
function joinCommand({ invitation, ip, port }: NonNullable<BootPlan["agent"]>): string {
  const flags = [...(ip === undefined ? [] : ["--ip", ip]), ...(port === undefined ? [] : ["--port", port])];
  return [`echo ${invitation} | tepui join --wait 0`, ...flags, "-"].join(" ");
}
