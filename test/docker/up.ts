// `tepui up --docker` on one machine without a route out.
import { assertDefined } from "../../src/kernel/assert.ts";
import type { Daemon, Machine } from "../machines/machine.ts";
import { eventually } from "../support/cluster.ts";
import { BUILDER_IMAGE } from "./builder-image.ts";

const START_TIMEOUT_MS = 120_000;
export const UP_SOCKET = "unix:///run/tepui-docker.sock";

export async function startUp(
  machine: Machine | undefined,
  flags: readonly string[] = [],
  command: readonly string[] = ["tepui"],
): Promise<Daemon> {
  const socket = ["--docker-socket", new URL(UP_SOCKET).pathname];
  const up = assertDefined(machine, "the machine").start(
    "up",
    [...command, "up", "--docker", ...socket, ...flags],
    { env: { TEPUI_DOCKER_BUILDER_IMAGE: BUILDER_IMAGE } },
  );
  const earlier = up.log().length;
  const hasStarted = () => /The cluster is running|Stopped|rror: |^tepui: /m.test(up.log().slice(earlier));
  await eventually("tepui up to start", hasStarted, START_TIMEOUT_MS);
  if (!up.log().includes("The cluster is running", earlier)) throw new Error(up.log().slice(earlier));
  return up;
}
