// The leader moves the network's encryption on only when every agent has confirmed the stage.
import { expect, onTestFinished, test } from "vitest";
import { AgentLinks } from "../../../src/api/index.ts";
import type { NetworkEncryption } from "../../../src/contract/network-listing.ts";
import { startNetworkFeed } from "../../../src/host/network/feed.ts";
import type { EncryptionConfig } from "../../../src/kernel/network/encryption-stages.ts";
import { AGENT_INFO, FakeAgent } from "./support/fake-agent.ts";
import { startApi } from "./support/fixture.ts";

const RANGES = { range: "10.9.0.0/23", virtualRange: "198.18.0.0/15" };
const POLL = { timeout: 20_000, interval: 10 };

test("a missing handshake holds up `on` but not `off`, and the status names it", async () => {
  const links = new AgentLinks();
  const { master, port } = await startApi({}, undefined, { agentLinks: links });
  master.network = RANGES;
  const ignore = () => undefined;
  const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  onTestFinished(startNetworkFeed({ master, links, ranges: RANGES, logger }));
  const url = `http://127.0.0.1:${port}/tepui/v1/network-encryption`;
  const status = async () => (await (await fetch(url)).json()) as NetworkEncryption;
  const post = async (action: string) =>
    (await fetch(url, { method: "POST", body: JSON.stringify({ action }) })).status;

  for (const host of [1, 2]) {
    const agent = new FakeAgent(port);
    const report = (applied: EncryptionConfig | null) => {
      const unreached = host === 1 && applied?.stage === "accepting" ? ["10.9.1.0/24"] : [];
      const publicKey = Buffer.alloc(32, host).toString("base64");
      const encryption = { publicKey, problem: null, applied, unreached };
      return { problem: null, address: `10.0.0.${host}`, localNetworks: [], encryption };
    };
    agent.onFrame = (frame) => {
      if (frame.kind === "network-config")
        agent.send({ kind: "network-status", status: report(frame.config?.encryption ?? null) });
    };
    agent.register(undefined, AGENT_INFO, { clusterNetwork: report(null) });
    await agent.nextOf("registered");
  }

  expect([await post("enable"), await post("rotate"), await post("on")]).toEqual([400, 409, 200]);
  await expect.poll(status, POLL).toMatchObject({
    stage: "accepting",
    agents: [{ pending: "it has had no WireGuard handshake with 10.0.0.2" }, { pending: null }],
  });
  await post("off");
  await expect.poll(status, POLL).toMatchObject({ stage: "off", target: "off" });
});
