// Measures pulling and unpacking images from a local registry, alternating between the agent's code and `ctr images
// pull` on the same containerd.
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { LOGIN, startRegistry } from "../../test/support/registry.ts";
import type { PullerOptions } from "./puller.ts";
import { pushImage } from "./registry-images.ts";
import type { Stage } from "./stage.ts";

export interface Pulls {
  /** Seconds, for each round. */
  readonly tepui: readonly number[];
  readonly ctr: readonly number[];
}

export async function measurePulls(stage: Stage, rounds: number, megabytes: number): Promise<Pulls> {
  const registry = await startRegistry(join(stage.folder, "registry"));
  const auth = Buffer.from(`${LOGIN.user}:${LOGIN.password}`).toString("base64");
  const options: PullerOptions = {
    address: stage.containerd.address,
    namespace: "pulls",
    registries: {
      hostsFolder: "/none",
      dockerConfig: JSON.stringify({ auths: { [registry.address]: { auth } } }),
    },
    directory: join(stage.folder, "pulls"),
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
      ["ours", "theirs"].map((name) => pushImage(registry, stage.folder, `${name}${round}`, megabytes)),
    );
    const [ours = "", theirs = ""] = names;
    const login = ["--user", `${LOGIN.user}:${LOGIN.password}`];
    const pulls = [
      { times: tepui, pull: () => pullByAgent(ours) },
      { times: ctr, pull: () => stage.ctr("images", "pull", "--plain-http", ...login, theirs) },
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
  const begun = performance.now();
  await work();
  return (performance.now() - begun) / 1_000;
}
