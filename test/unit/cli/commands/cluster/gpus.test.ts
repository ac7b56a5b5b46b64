// The messages of `tepui agents gpus`, `withdraw-gpu` and `return-gpu`.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { changeGpu, type GpuFlags, listGpus } from "../../../../../src/cli/commands/cluster/gpus.ts";
import { captureOutput, printNotice } from "../../../../../src/cli/output/terminal.ts";

vi.mock("../../../../../src/cli/output/terminal.ts", { spy: true });

const FLAGS = {} as GpuFlags;

async function startAgent(status: number, bodies: Readonly<Record<string, string>>): Promise<string> {
  const server = createServer(({ method = "" }, response) => response.writeHead(status).end(bodies[method]));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a denied change names its own permission", async () => {
  const agent = await startAgent(403, { GET: "view_flags", POST: "reactivate_agents" });
  await expect(changeGpu(agent, "return", "1", FLAGS)).rejects.toThrow("reactivate_agents");
});

test("a denied listing names the commands that a member can use", async () => {
  const agent = await startAgent(403, { GET: "view_flags" });
  await expect(listGpus(agent, FLAGS)).rejects.toThrow(/view_flags.*tepui agents list.*tepui why/);
});

test.each([
  [[], /has no GPUs.*nvidia-ctk cdi generate/s],
  [
    [{ name: "0", id: "GPU-a", type: null, isInUse: false, withdrawn: null }],
    /DETECTED TYPE.*GPU-a +- +free/s,
  ],
])("a listing explains what the agent has not found (case %#)", async (gpus, text) => {
  const agent = await startAgent(200, { GET: JSON.stringify({ gpus, notices: [] }) });
  expect(await captureOutput(() => listGpus(agent, FLAGS))).toMatch(text);
});

test.each([
  [null, 1],
  ["ECC errors", 0],
])("a return says so only if it changes nothing (withdrawn: %s)", async (reason, notices) => {
  const listing = (withdrawn: string | null) =>
    JSON.stringify({ gpus: [{ id: "a", withdrawn }], notices: [] });
  vi.mocked(printNotice).mockClear();
  await changeGpu(await startAgent(200, { GET: listing(reason), POST: listing(null) }), "return", "a", FLAGS);
  expect(printNotice).toHaveBeenCalledTimes(notices);
});
