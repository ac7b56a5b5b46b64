// Calls about roles that wait for a slow master are merged.
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { RoleCalls } from "../../../../src/frameworks/runtime/role-calls.ts";

/** Returns what is sent for the calls that are added while another one is in flight. */
async function merged(...calls: readonly string[]): Promise<readonly string[]> {
  const sent: string[] = [];
  const queue = new RoleCalls(async ({ kind, roles }) => void sent.push([kind, ...roles].join(" ")));
  for (const [kind, ...roles] of ["revive first", ...calls].map((call) => call.split(" ")))
    queue.add({ kind: kind as "revive", roles });
  expect(sent.splice(0)).toEqual(["revive first"]);
  await setImmediate();
  return sent;
}

test("each role gets only its latest call", async () => {
  expect(await merged("revive a b", "suppress a c", "revive c", "suppress d")).toEqual([
    "suppress a d",
    "revive b c",
  ]);
});

test("the latest roles go first, and no call names a role that was left", async () => {
  expect(await merged("roles a b", "revive a b", "roles b c", "revive c")).toEqual([
    "roles b c",
    "revive b c",
  ]);
});

test("a call for all roles replaces the earlier ones and precedes the later ones", async () => {
  expect(await merged("suppress a", "revive", "suppress b")).toEqual(["revive", "suppress b"]);
});

test("keeps a role's sample only while its REVIVE is the latest call", () => {
  const calls = new RoleCalls(() => new Promise(() => undefined));
  const sampleOf = (role: string) => ({ role, agentsPerZone: 4, cpus: 1, mem: 32 });
  calls.add({ kind: "suppress", roles: ["a"] });
  calls.add({ kind: "revive", roles: ["a", "b"], samples: ["a", "b"].map(sampleOf) });
  calls.add({ kind: "revive", roles: ["b"] });
  expect(calls.take()).toEqual([{ kind: "revive", roles: ["a", "b"], samples: [sampleOf("a")] }]);
});
