// `tepui doctor` does not wait a second time for a machine that is cut off.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { readProcessFlags } from "../../../../src/cli/commands/doctor/read.ts";
import { err, ok } from "../../../../src/kernel/result.ts";

test.each([
  [{ kind: "up", offset: null, certificate: null }, ok("/flags")],
  [{ kind: "unreachable", error: "ETIMEDOUT" }, err("this machine cannot connect")],
] as const)("requests the flags only after a successful probe: %j", async (probe, result) => {
  const server = createServer(({ url }, response) => response.end(url));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await readProcessFlags({ address, probe })).toEqual(result);
});
