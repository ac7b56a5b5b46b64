// The host paths through which a container inspects or controls its own machine. A copy from the client would be useless.
import { isAtOrBelow } from "../../../contract/uploads/api.ts";

export const TIMEZONE = "/etc/timezone";
/** A container gets the time zone of the client's machine, as it would from a local Docker. */
export const TIME_FILES = ["/etc/localtime", TIMEZONE];

const DIRECTORIES = [
  "/",
  "/etc",
  "/usr",
  "/usr/src",
  "/lib",
  "/opt",
  "/home",
  "/tmp",
  "/var",
  "/var/lib",
  "/run",
];
const TREES = [
  ...["/proc", "/sys", "/dev", "/boot", "/lib/modules", "/usr/lib/modules", "/tmp/.X11-unix"],
  ...["/var/log", "/var/lib/docker", "/var/lib/containerd"],
  ...["containerd", "dbus", "docker", "log", "systemd", "udev"].map((name) => `/run/${name}`),
];

/** @param path absolute and normalized */
export function isSystemPath(path: string): boolean {
  const real = path.replace(/^\/var\/run(?=\/|$)/, "/run");
  return (
    DIRECTORIES.includes(real) || real.endsWith(".sock") || TREES.some((tree) => isAtOrBelow(real, tree))
  );
}
