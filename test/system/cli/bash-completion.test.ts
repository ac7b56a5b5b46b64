// The completion script in a real bash, against a stub master.
// Guards: access.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";

const LAUNCHER = join(import.meta.dirname, "../../../bin/tepui.mjs");
const RESPONSES: Readonly<Record<string, object>> = {
  "/tepui/v1/status": { leader: null, members: [{ id: "m1", apiAddress: "x:1", kind: "voter" }] },
  "/frameworks": { frameworks: [{ id: "f1", name: "$(touch here)" }] },
};

test("bash completion escapes a framework's name instead of executing it", async () => {
  const master = createServer((request, response) => {
    const body = RESPONSES[new URL(request.url ?? "", "http://x").pathname];
    response.writeHead(body === undefined ? 404 : 200).end(JSON.stringify(body));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void master.close());
  await once(master, "listening");
  const address = `127.0.0.1:${(master.address() as AddressInfo).port}`;
  const script = `
    tepui() { "${process.execPath}" "${LAUNCHER}" "$@"; }
    source <(tepui completion bash)
    COMP_WORDS=(tepui frameworks teardown --master ${address} ""); COMP_CWORD=5; _tepui; echo "$COMPREPLY"
    tepui completion fish -- agents li`;
  const { stdout } = await promisify(execFile)("bash", ["-c", script]);
  expect(stdout).toBe("\\$\\(touch\\ here\\)\nlist\tlist agents with their state and number of tasks\n");
});
