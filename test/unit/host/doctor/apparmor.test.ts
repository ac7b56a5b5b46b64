// The checks of Ubuntu's AppArmor rules. The host is a fake, because a test cannot load profiles.
import { expect, test } from "vitest";
import { checkAppArmor } from "../../../../src/host/doctor/apparmor.ts";
import type { AgentRuntime } from "../../../../src/host/doctor/daemon.ts";
import { err } from "../../../../src/kernel/result.ts";

const SYSCTL = "/proc/sys/kernel/apparmor_restrict_unprivileged_userns";
const PROFILES = "/sys/kernel/security/apparmor/profiles";
const DENIED = "wg: fopen: Permission denied";

async function commands(
  files: Record<string, string>,
  wgError = DENIED,
  containerdAddress: string | null = "/c",
) {
  const agent = { runtime: { containerdAddress } as AgentRuntime, dataDirectory: "/agent" };
  const host = { read: async (path: string) => files[path] ?? "", run: async () => err(wgError) };
  return (await checkAppArmor(agent, host)).map((each) => each.commands?.[0]);
}

test("restricted user namespaces are reported on an agent that runs containers", async () => {
  expect(await commands({ [SYSCTL]: "1\n" })).toEqual([expect.stringContaining("unprivileged_userns = 0")]);
  expect(await commands({ [SYSCTL]: "1\n" }, DENIED, null)).toEqual([]);
  expect(await commands({ [SYSCTL]: "0\n" })).toEqual([]);
});

test("the profile of wg is reported until wg can read the agent's key", async () => {
  const enforced = { [PROFILES]: "wg-quick (enforce)\nwg (enforce)\n" };
  expect(await commands(enforced)).toEqual([
    `echo '"/agent/cluster-network/wireguard.key" r,' | sudo tee -a /etc/apparmor.d/local/wg`,
  ]);
  expect(await commands(enforced, "wg: Unable to modify interface: No such device")).toEqual([]);
  expect(await commands({ [PROFILES]: "wg-quick (enforce)\nwg (complain)\n" })).toEqual([]);
});
