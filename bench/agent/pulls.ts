// Measures pulling and unpacking images from a local registry, alternating between the agent's code and `ctr images
// pull` on the same containerd.
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { LOGIN, startRegistry } from "../../test/support/registry.ts";
import type { Fixture } from "./fixture.ts";
import type { PullerOptions } from "./puller.ts";
import { pushImage } from "./registry-images.ts";

export interface Pulls {
  /** Seconds, for each round. */
  readonly tepui: readonly number[];
  readonly ctr: readonly number[];
}

export async function measurePulls(fixture: Fixture, rounds: number, megabytes: number): Promise<Pulls> {
  const registry = await startRegistry(join(fixture.dir, "registry"));
  const auth = Buffer.from(`${LOGIN.user}:${LOGIN.password}`).toString("base64");
  const options: PullerOptions = {
    address: fixture.containerd.address,
    namespace: "pulls",
    registries: {
      hostsDir: "/none",
      dockerConfig: JSON.stringify({ auths: { [registry.address]: { auth } } }),
    },
    directory: join(fixture.dir, "pulls"),
  };
  const puller = fork(new URL("./puller.ts", import.meta.url), [JSON.stringify(options)]);
  await once(puller, "message");
  const pullByAgent = async (image: string) => {
    puller.send(image);
    await once(puller, "message");
  };
  const [tepui, ctr]: [number[], number[]] = [[], []];
  // Round -1 is a warm-up.
  for (let round = -1; round < rounds; round++) {
    const names = await Promise.all(
      ["agent", "ctr"].map((name) => pushImage(registry, fixture.dir, `${name}${round}`, megabytes)),
    );
    const [agentImage = "", ctrImage = ""] = names;
    const login = ["--user", `${LOGIN.user}:${LOGIN.password}`];
    const pulls = [
      { times: tepui, pull: () => pullByAgent(agentImage) },
      { times: ctr, pull: () => fixture.ctr("images", "pull", "--plain-http", ...login, ctrImage) },
    ];
    // Alternate the order, because the disk is still busy with the push when the first pull starts.
    if (round % 2 === 0) pulls.reverse();
    for (const { times, pull } of pulls) {
      const seconds = await secondsOf(pull);
      if (round >= 0) times.push(seconds);
    }
  }
  puller.kill();
  await registry.stop();
  return { tepui, ctr };
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await work();
  return (performance.now() - startedAt) / 1_000;
}
