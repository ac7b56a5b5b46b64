// A backend of a virtual address gets its stop signal only after the agents have had time to remove it.
import { expect, test } from "vitest";
import { FRAMEWORK, Rig, runCommand } from "../rig/rig.ts";

const labels = (key: string) => ({ labels: [{ key, value: "/db:80" }] });
const vip = {
  discovery: { visibility: "FRAMEWORK", ports: { ports: [{ number: 80, labels: labels("VIP_0") }] } },
} as const;
const onNetwork = (key: string) =>
  ({ container: { type: "MESOS", network_infos: [{ name: "cluster", labels: labels(key) }] } }) as const;
const KILL = { kind: "kill", frameworkId: FRAMEWORK, taskId: "t" } as const;

test.each([
  ["a service label", onNetwork("tepui.service"), 0],
  ["a VIP label", vip, 0],
  ["another label", onNetwork("tepui.alias"), 1],
])("with %s, a repeated kill keeps the whole grace period", async (_name, overrides, earlySignals) => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", "stubborn", overrides));
  rig.master.send(KILL);
  await rig.clock.advance(400);
  rig.master.send(KILL);
  await rig.clock.advance(400);
  expect(rig.machine.signals).toHaveLength(earlySignals);
  await rig.clock.advance(10_000);
  const [term, kill] = rig.machine.signals;
  expect([term?.signal, kill?.signal]).toEqual(["SIGTERM", "SIGKILL"]);
  expect((kill?.atMs ?? 0) - (term?.atMs ?? 0)).toBe(3_000);
});

test("the signal is sent if the agent restarts during the delay", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", "stubborn", vip));
  rig.master.send(KILL);
  await rig.clock.advance(200);
  await rig.startAgent();
  expect(rig.machine.signals).toEqual([]);
  await rig.clock.advance(1_000);
  expect(rig.machine.signals.map(({ signal }) => signal)).toEqual(["SIGTERM"]);
});
