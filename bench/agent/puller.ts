// Runs the agent's image code in a separate process, like `ctr`. Pulls each image whose name it receives.
import { openSession, type SessionOptions } from "../../src/agents/runtimes/containerd/session.ts";
import { silentLogger } from "../../src/kernel/ports.ts";

export type PullerOptions = Pick<SessionOptions, "address" | "namespace" | "registries" | "directory">;

const options = JSON.parse(process.argv[2] ?? "") as PullerOptions;
const session = await openSession({
  ...options,
  snapshotter: undefined,
  isolation: {},
  logger: silentLogger,
});
process.on("message", async (image: string) => {
  await session.images.ensure(image, "if-missing", (work) => work());
  process.send?.("pulled");
});
process.send?.("ready");
