// The CLI's clients wait for servers that respond later than the initial timeouts.
// Guards: nothing.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "vitest";
import { findLeader } from "../../../src/cli/client/masters.ts";
import { createServicesClient } from "../../../src/cli/client/services.ts";
import type { ServiceFlags } from "../../../src/cli/flags/client-settings.ts";

const DELAY_MS = 5_500;

async function withSlowServer(body: object, use: (address: string) => Promise<void>): Promise<void> {
  const server = createServer((_request, response) => {
    setTimeout(() => response.end(JSON.stringify(body)), DELAY_MS);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  await use(`127.0.0.1:${(server.address() as AddressInfo).port}`).finally(() => server.close());
}

test.concurrent("the services client retries with a longer timeout", ({ expect }) =>
  withSlowServer({ apps: [] }, async (address) => {
    const client = await createServicesClient({ services: [address], master: [] } as unknown as ServiceFlags);
    expect(await client.get("/v2/apps")).toEqual({ apps: [] });
  }));

test.concurrent("a slow leader is found", ({ expect }) =>
  withSlowServer({ ready: true, leader: null, members: [] }, async (address) => {
    expect(await findLeader({ masters: [address], deadlineMs: 0 })).toBe(address);
  }));
