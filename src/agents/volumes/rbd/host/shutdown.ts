// Tasks outlive the agent's unit, so systemd kills them only after it has stopped the network. The kernel would then wait
// for Ceph forever. A transient unit releases the images earlier, also if the agent is not running.
import { existsSync, readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import type { BlockStorage } from "../block-storage.ts";
import type { Commands } from "./commands.ts";

const SCRIPT = readFileSync(new URL("./shutdown.sh", import.meta.url), "utf8");
const SCRIPT_PATH = "/run/tepui-ceph-shutdown.sh";
const UNIT = "tepui-ceph.service";
/** Units stop in the reverse order. The mounts precede remote-fs.target, and Ceph may run on this machine. */
const PROPERTIES = [
  "Description=Tepui's Ceph volumes",
  "After=network.target network-online.target remote-fs.target containerd.service ceph.target",
  "Before=tepui-agent.service",
  "RemainAfterExit=yes",
  "TimeoutStopSec=5min",
  `ExecStop=/bin/sh ${SCRIPT_PATH}`,
];

export function shutdownSteps(commands: Commands, root = "") {
  let prepared: Promise<void> | undefined;
  return {
    prepareShutdown() {
      prepared ??= startUnit(commands, root).catch((error: unknown) => {
        prepared = undefined;
        throw error;
      });
      return prepared;
    },
  } satisfies Partial<BlockStorage>;
}

async function startUnit(commands: Commands, root: string): Promise<void> {
  if (!existsSync(`${root}/run/systemd/system`)) return;
  await writeFile(root + SCRIPT_PATH, SCRIPT, { mode: 0o600 });
  if (existsSync(`${root}/run/systemd/transient/${UNIT}`)) return;
  const properties = PROPERTIES.map((each) => `--property=${each}`);
  await commands.run(["systemd-run", "--collect", `--unit=${UNIT}`, ...properties, "true"]);
}
