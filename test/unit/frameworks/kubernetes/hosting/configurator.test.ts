// What the framework responds to repeated hellos.
import { expect, test } from "vitest";
import { Configurator, type Member } from "../../../../../src/frameworks/kubernetes/hosting/configurator.ts";
import { DAY_MS } from "../../../../../src/frameworks/kubernetes/pki/limits.ts";
import { loadOrCreatePki } from "../../../../../src/frameworks/kubernetes/pki/pki.ts";
import type { Configure, Hello } from "../../../../../src/frameworks/kubernetes/protocol.ts";
import { silentLogger } from "../../../../../src/kernel/ports.ts";
import { MemoryStore } from "../../../../support/memory-store.ts";
import { VirtualClock } from "../../../agents/rig/virtual-clock.ts";
import { SPEC } from "../pki/fixtures.ts";

const pki = await loadOrCreatePki(new MemoryStore(), "dev", Date.now());
const NODE: Member = { kind: "node", executorId: "node.1", agentId: "a1", hostname: "host-1" };

function leader() {
  const [clock, members, sent] = [new VirtualClock(), [NODE], [] as Configure[]];
  const configurator = new Configurator({
    pki,
    clock,
    logger: silentLogger,
    spec: () => SPEC,
    addresses: () => ({ gateway: "192.0.2.9:8080", apiServers: [] }),
    members: () => members,
    send(action) {
      if (action.kind === "message") sent.push(JSON.parse(Buffer.from(action.data).toString()));
    },
  });
  async function hello(fields: Partial<Hello> = {}): Promise<Configure | undefined> {
    const message = { kind: "hello", addresses: ["192.0.2.1"], revision: null, ...fields };
    await configurator.onMessage(NODE, Buffer.from(JSON.stringify(message)));
    return sent.at(-1);
  }
  return { configurator, clock, members, sent, hello };
}

test("repeated hellos get the same keys, at the start and at a renewal", async () => {
  const { clock, sent, hello } = leader();
  await Promise.all([hello(), hello()]);
  await clock.advance(500);
  const first = await hello();
  expect(first?.kind).toBe("configure");
  expect(sent).toEqual([first, first, first]);
  const revision = first?.revision ?? null;
  expect((await hello({ revision }))?.kind).toBe("addresses");
  expect((await leader().hello({ revision }))?.kind).toBe("addresses");

  await clock.advance(30 * DAY_MS);
  const renewed = await hello({ revision });
  expect(renewed?.files["executor.key"]).not.toBe(first?.files["executor.key"]);
  expect(await hello({ revision })).toEqual(renewed);
});

test("an executor's warnings end with it", async () => {
  const { configurator, members, hello } = leader();
  await hello({ warnings: ["has kubelet v1.99.0"] });
  expect(configurator.warnings).toEqual(["agent host-1 has kubelet v1.99.0"]);
  members.pop();
  expect(configurator.warnings).toEqual([]);
});
