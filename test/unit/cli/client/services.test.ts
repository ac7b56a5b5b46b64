// Discovery of the services API among frameworks that have its name.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import {
  createServicesClient,
  discoverAddress,
  SERVICES_FRAMEWORK,
} from "../../../../src/cli/client/services.ts";
import { SETUP_PRINCIPAL } from "../../../../src/kernel/built-in/frameworks.ts";

/** Only the first framework is active, and each has its principal as its host. */
async function discoverAmong(principals: readonly string[], servicesOwners?: readonly string[]) {
  const frameworks = principals.map((principal, at) => ({
    name: SERVICES_FRAMEWORK,
    principal,
    active: at === 0,
    webui_url: `http://${principal}.invalid`,
  }));
  const master = createServer(({ url }, response) => {
    if (url === "/tepui/v1/networks" && servicesOwners === undefined) response.writeHead(404).end();
    else response.end(JSON.stringify({ ready: true, leader: null, members: [], frameworks, servicesOwners }));
  });
  await once(master.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void master.close());
  return await discoverAddress([`127.0.0.1:${(master.address() as AddressInfo).port}`]);
}

test("another principal's framework is not taken for the services, even while they are inactive", async () => {
  expect(await discoverAmong(["kim", SETUP_PRINCIPAL])).toBe(`${SETUP_PRINCIPAL}.invalid`);
  expect(await discoverAmong(["kim", "ops"], ["ops"])).toBe("ops.invalid");
  await expect(discoverAmong(["kim"], ["ops"])).rejects.toThrow("the services API is not running");
});

test.each([[undefined], [[]], [[""]]])("with the owners %j, any principal counts", async (owners) => {
  expect(await discoverAmong(["kim", "ops"], owners)).toBe("kim.invalid");
});

test.each(["a lost connection", "a standby's 502"])(
  "a change is unknown, and not repeated, after %s",
  async (failure) => {
    let writes = 0;
    const server = createServer(({ method }, response) => {
      if (method === "GET" || ++writes > 1) response.end("{}");
      else if (failure.endsWith("502")) response.writeHead(502).end('{"message":"no response"}');
      else response.destroy();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    const services = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
    const client = await createServicesClient({ master: services, services });
    await expect(client.send("PUT", "/v2/apps/web", { instances: 2 })).rejects.toThrow(
      "may or may not take effect",
    );
    expect(writes).toBe(1);
  },
);
