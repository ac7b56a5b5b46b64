// The CLI leaves a services process only if it is silent and another one has taken over.
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { createServicesClient } from "../../../../src/cli/client/services.ts";
import { requestUnlessReplaced } from "../../../../src/cli/client/services-failover.ts";
import type { ServiceFlags } from "../../../../src/cli/flags/client-settings.ts";

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const NO_TIMEOUT = { timeoutMs: 0 };

test("a silent process is left once the masters name another", async () => {
  const silent = await serve(() => undefined);
  const named = [silent, undefined, "other:1"];
  const succession = { find: async () => named.shift(), intervalMs: 5 };
  await expect(requestUnlessReplaced(silent, "/v2/apps", NO_TIMEOUT, succession)).rejects.toMatchObject({
    successor: "other:1",
  });
  expect(named).toEqual([]);
});

test("a busy process keeps its request while the masters name it", async () => {
  let [asked, respond] = [0, (): void => undefined];
  const busy = await serve(({ url }, response) => {
    if (url !== "/ping") respond = () => void response.end("apps");
  });
  const find = async () => {
    if (++asked >= 5) respond();
    return busy;
  };
  const response = await requestUnlessReplaced(busy, "/v2/apps", NO_TIMEOUT, { find, intervalMs: 5 });
  expect(response.text).toBe("apps");
});

test("a write goes only to a listed process that responds", async () => {
  const seen: string[] = [];
  const silent = await serve(({ method }) => void seen.push(`silent ${method}`));
  const standby = await serve(({ method }, response) => response.end(`${seen.push(`standby ${method}`)}`));
  const flags = { master: [], services: [silent, standby] } as unknown as ServiceFlags;
  await (await createServicesClient(flags, undefined, 5)).send("POST", "/v2/apps", {});
  expect(seen.filter((each) => each.endsWith("POST"))).toEqual(["standby POST"]);
  // The ping that found the standby, and the one that was repeated there.
  expect(seen.filter((each) => each === "standby GET").length).toBeGreaterThanOrEqual(2);
});
