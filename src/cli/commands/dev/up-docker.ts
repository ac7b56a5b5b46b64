// `tepui up --docker`: waits for the Engine API, and explains how to use it.
import { setTimeout as sleep } from "node:timers/promises";
import { get } from "../../../http/node-http.ts";
import { print } from "../../output/terminal.ts";
import { exportLines } from "../docker/shell-exports.ts";

const TIMEOUT_MS = 60_000;
const POLL_MS = 50;

/** Waits until the agent has registered, so that the first `docker run` works. */
export async function announceDocker(socketPath: string): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!(await hasAgent(socketPath))) {
    if (performance.now() > deadline) throw new Error(`the Docker API at ${socketPath} did not become ready`);
    await sleep(POLL_MS);
  }
  const variables = { DOCKER_HOST: `unix://${socketPath}` };
  print(["", "To use Docker's tools with this cluster:", ...exportLines(variables)]);
}

function hasAgent(socketPath: string): Promise<boolean> {
  return new Promise((resolve) => {
    const request = get({ socketPath, path: "/info", agent: false }, (response) => {
      const hasCpus = (chunks: Buffer[]) => /"NCPU":[1-9]/.test(Buffer.concat(chunks).toString());
      resolve(response.toArray().then(hasCpus, () => false));
    });
    request.on("error", () => resolve(false));
  });
}
