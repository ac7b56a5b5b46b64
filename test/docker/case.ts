// A differential case: a script that must print the same, and exit with the same code, on dockerd and on Tepui.
import type { DockerClient } from "./client.ts";

export interface Case {
  readonly name: string;
  /** Runs in an empty directory, with `busybox` pulled. Standard error is merged into standard output. */
  readonly script: string;
}

export interface Outcome {
  readonly code: number | null;
  readonly output: string;
}

const TIMEOUT_SECONDS = 90;
const CLEAN_UP = `docker ps -aq | xargs -r docker rm -fv
docker network prune -f & docker volume prune -af & wait`;

/** Replaces object ids, and removes the case's containers, networks and volumes afterwards. */
export async function runCase(client: DockerClient, { script }: Case): Promise<Outcome> {
  const quoted = `'${script.replaceAll("'", "'\\''")}'`;
  const { code, stdout } = await client.shell(`timeout ${TIMEOUT_SECONDS} bash -c ${quoted} > ../output 2>&1
    code=$?; cat ../output; { ${CLEAN_UP}; } > /dev/null 2>&1; exit $code`);
  return { code, output: stdout.replace(/\b[0-9a-f]{64}\b/g, "ID").replace(/\b[0-9a-f]{12}\b/g, "SHORT-ID") };
}
