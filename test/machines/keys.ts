// Key rotations and address changes on a `tepui setup` cluster, as the manual describes them.
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { assertDefined } from "../../src/kernel/assert.ts";
import { eventually } from "../support/cluster.ts";
import type { Machine } from "./machine.ts";
import type { SetupCluster } from "./setup-cluster.ts";

const COPY_STEP = /^ *\(cd (\S+) && tar -cf - (\S+)\) \| ssh (\S+) .* cat > (\S+)\/\S+$/gm;
const RELOAD_TIMEOUT_MS = 60_000;

/** Runs a command that prints copy commands, and emulates those. */
export async function runAndCopy(cluster: SetupCluster, command: string): Promise<void> {
  await copyFiles(cluster, await cluster.workstation.run(command, { env: cluster.admin }));
}

/** Emulates the copy commands in the text. Like them, it overwrites the files in place. */
export async function copyFiles({ workstation, servers }: SetupCluster, steps: string): Promise<void> {
  for (const [, from, pattern, host, dir = ""] of steps.matchAll(COPY_STEP)) {
    const machine = assertDefined(
      [...servers, workstation].find(({ address }) => address === host),
      `the machine ${host}`,
    );
    for (const file of (await workstation.run(`echo ${from}/${pattern}`)).trim().split(" "))
      await writeFile(machine.path(join(dir, basename(file))), await readFile(join(workstation.home, file)));
  }
}

/** Needs all masters. Afterwards they have only the new key: see `addRetiredStoreKeys`. */
export async function rotateStoreKey(cluster: SetupCluster): Promise<void> {
  await runAndCopy(cluster, "tepui rotate store-key production add");
  await cluster.workstation.run("tepui store reencrypt --timeout 60", { env: cluster.admin });
  await runAndCopy(cluster, "tepui rotate store-key production drop");
}

/** Lets the masters decrypt a backup from before a rotation. */
export async function addRetiredStoreKeys({ workstation, servers }: SetupCluster): Promise<void> {
  const keys = await workstation.run(
    "cd production/authority; [ ! -e retired-store.keys ] || cat retired-store.keys >> store.key; cat store.key",
  );
  for (const server of servers) await server.write(`${masterDirectory(server)}/store.key`, keys);
}

function masterDirectory(server: Machine): string {
  return existsSync(server.path("/etc/tepui-master")) ? "/etc/tepui-master" : "/etc/tepui";
}

/** Needs all masters and agents. The daemons drop the old CA within ten seconds after this returns. */
export async function rotateCa(cluster: SetupCluster): Promise<void> {
  for (const step of ["trust", "reissue", "drop"])
    await runAndCopy(cluster, `tepui rotate ca production ${step}`);
}

/**
 * Gives the agent another address of the site's network, such as 10.0.0.23, and resolves when clients can verify it
 * there. The machine keeps its first address for its master, and `machines.json` is left as it is.
 */
export async function changeAgentAddress(
  cluster: SetupCluster,
  machine: Machine,
  address: string,
): Promise<void> {
  const file = "/etc/tepui-agent/agent.json";
  const settings = JSON.parse(await machine.read(file));
  await cluster.stop(machine, "agent");
  if (settings.ip !== machine.address) await machine.run(`ip address del ${settings.ip}/24 dev eth0`);
  await machine.run(`ip address replace ${address}/24 dev eth0`);
  await machine.write(file, JSON.stringify({ ...settings, ip: address }, null, 2));
  await cluster.start(machine, "agent");
  const run = (script: string) => cluster.workstation.run(script, { env: cluster.admin });
  const hasMoved = async () => {
    await run(`curl -sf --cacert $TEPUI_CA https://${address}:5051/health`);
    const agents: { pid: string; active: boolean }[] = JSON.parse(await run("tepui agents list --json"));
    return agents.some(({ pid, active }) => active && pid.endsWith(`@${address}:5051`));
  };
  await eventually(`the agent at ${address}`, hasMoved, RELOAD_TIMEOUT_MS);
}
