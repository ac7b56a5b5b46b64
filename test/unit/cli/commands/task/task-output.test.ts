// The messages of `tepui run` when it cannot read a task's output.
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { TaskOutput } from "../../../../../src/cli/commands/task/task-output.ts";
import type { Offer } from "../../../../../src/frameworks/sdk/index.ts";

afterEach(() => vi.restoreAllMocks());

test("reports an unreachable agent but not a missing file", async () => {
  const server = createServer((_, response) => response.writeHead(404).end("no such file"));
  await new Promise<void>((resolve) => server.listen(0, "::1", resolve));
  const { port } = server.address() as AddressInfo;
  const stderr: string[] = [];
  vi.spyOn(process.stderr, "write").mockImplementation((text) => {
    stderr.push(String(text));
    return true;
  });
  expect(await stderrAfterFinish(port, stderr)).not.toContain("not reachable");
  await new Promise((resolve) => server.close(resolve));
  expect(await stderrAfterFinish(port, stderr)).toContain(
    `not reachable from this machine (connect ECONNREFUSED ::1:${port})`,
  );
});

async function stderrAfterFinish(port: number, stderr: string[]): Promise<string> {
  const output = new TaskOutput();
  const [id, agent_id, framework_id] = [{ value: "o" }, { value: "a" }, { value: "f" }];
  const url = { scheme: "http", address: { ip: "::1", port } };
  output.start("t", { id, agent_id, framework_id, hostname: "a", url } as Offer);
  await output.finish();
  return stderr.join("");
}
