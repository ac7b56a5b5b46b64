// Starts the tests' secured three-machine cluster for manual testing, until Ctrl-C or SIGTERM. Needs root.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { untilStopped } from "../../src/cli/stop-signal.ts";
import { startSetupCluster } from "./setup-cluster.ts";
import { launcherScript } from "./site.ts";

const cluster = await startSetupCluster();
const { directory, servers, workstation } = cluster;
for (const machine of [workstation, ...servers])
  await writeFile(join(directory, `on-${machine.hostname}`), launcherScript(machine.inside()), {
    mode: 0o755,
  });
process.stdout.write(`The cluster is up: a master, the services and an agent on each of
${servers.map(({ hostname, address }) => `${hostname} (${address})`).join(", ")}. Images: busybox, nginx, nginx:alpine.

  ${directory}/on-workstation bash -c '. production/admin/env; tepui agents list'
  ${directory}/on-host-1 bash

Logs: ${directory}/*/logs. To stop it: Ctrl-C, or kill ${process.pid}
`);
await untilStopped();
await cluster.destroy();
