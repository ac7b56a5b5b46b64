// Checks the kernel setting without which a task can get a file of another user into its sandbox.
import { readFile } from "node:fs/promises";
import { type Finding, finding } from "./finding.ts";

const SYSCTL = "fs.protected_hardlinks";
const SETTINGS_FILE = "/etc/sysctl.d/60-tepui-hard-links.conf";

export async function checkHardLinks(path = "/proc/sys/fs/protected_hardlinks"): Promise<readonly Finding[]> {
  // Some kernels let only root read it.
  const value = await readFile(path, "latin1").catch(() => "");
  if (value.trim() !== "0") return [];
  return [
    finding(
      "kernel",
      "warning",
      `${SYSCTL} is 0, so a task can make the agent read or change other users' files`,
      {
        fix: "Turn it on. Users can then create hard links only to files that they own, or can read and write.",
        commands: [`echo '${SYSCTL} = 1' | sudo tee ${SETTINGS_FILE}`, `sudo sysctl --load ${SETTINGS_FILE}`],
      },
    ),
  ];
}
