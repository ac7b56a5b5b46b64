// The systemd user unit that starts the proxy of a context when its user logs in.
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { launcherCommand } from "../../../../host/launcher.ts";

export function hasSystemd(): boolean {
  return existsSync("/run/systemd/system");
}

/** The hash separates contexts that have the same name in different configuration directories. */
function pathsOf(config: string, name: string) {
  const directory = join(process.env.XDG_CONFIG_HOME || join(homedir(), ".config"), "systemd", "user");
  const hash = createHash("sha256").update(join(config, name)).digest("hex").slice(0, 8);
  const file = `tepui-docker-${name.replaceAll("+", "_")}-${hash}.service`;
  return { unit: join(directory, file), link: join(directory, "default.target.wants", file) };
}

/** @returns the unit's path, if it is installed */
export function findAutostart(config: string, name: string): string | undefined {
  const { unit, link } = pathsOf(config, name);
  return existsSync(link) ? unit : undefined;
}

/** Enables the unit with the link that `systemctl enable` would make, which needs no session bus. */
export async function installAutostart(config: string, name: string): Promise<void> {
  const { unit, link } = pathsOf(config, name);
  await mkdir(dirname(link), { recursive: true });
  await writeFile(unit, unitText(config, name));
  await rm(link, { force: true });
  await symlink(unit, link);
}

export async function removeAutostart(config: string, name: string): Promise<void> {
  for (const path of Object.values(pathsOf(config, name))) await rm(path, { force: true });
}

/** `tepui docker proxy` also succeeds if the proxy is running already. */
function unitText(config: string, name: string): string {
  const [, ...launcher] = launcherCommand();
  const words = [`DOCKER_CONFIG=${config}`, ...launcher, "docker", "proxy", "--name", name];
  return `[Unit]
Description=Tepui's proxy for the docker context ${name}

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/bin/env ${words.map(unitWord).join(" ")}

[Install]
WantedBy=default.target
`;
}

/** systemd reads C escapes in quotes, and expands `%` and `$` unless they are doubled. */
function unitWord(word: string): string {
  return JSON.stringify(word).replaceAll(/[%$]/g, "$&$&");
}
