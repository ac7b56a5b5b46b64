// Adds an init process (PID 1) that forwards signals and reaps zombies to containers that request one.
import { access } from "node:fs/promises";
import { succeeds } from "../../../expected-errors.ts";
import { RuntimeFailure } from "../../../runtime.ts";
import type { OciMount } from "./mounts.ts";

/** Statically linked init binaries, at the paths used by Debian and Docker. */
const PROGRAMS = [
  "/usr/bin/tini-static",
  "/usr/bin/docker-init",
  "/usr/libexec/docker/docker-init",
  "/usr/local/bin/docker-init",
  "/usr/bin/catatonit",
  "/usr/libexec/podman/catatonit",
];

const INIT_PATH = "/sbin/docker-init";

/** @throws RuntimeFailure if the host has no init binary */
export async function withInitProcess(
  argv: readonly string[],
): Promise<{ readonly argv: readonly string[]; readonly mounts: readonly OciMount[] }> {
  for (const source of PROGRAMS) {
    if (!(await succeeds(access(source)))) continue;
    const mount = { destination: INIT_PATH, type: "bind", source, options: ["rbind", "ro"] };
    return { argv: [INIT_PATH, "--", ...argv], mounts: [mount] };
  }
  const text = 'the "init" option requires an init binary on the agent: apt-get install tini';
  throw new RuntimeFailure("launch-failed", text);
}
