// `tepui run` does not replace another owner's volume with an empty one.
import { expect, test, vi } from "vitest";
import { callLeader } from "../../../../../src/cli/client/masters.ts";
import { requireOwnVolumes } from "../../../../../src/cli/commands/task/volume-owners.ts";
import type { VolumeInfo } from "../../../../../src/contract/named-volumes.ts";

vi.mock(import("../../../../../src/cli/client/masters.ts"), async (original) => ({
  ...(await original()),
  callLeader: vi.fn(),
}));

function check(name: string, owners: readonly string[]): Promise<void> {
  const volumes = owners.map((owner) => ({ name: "acme/dumps", owner }) as VolumeInfo);
  vi.mocked(callLeader).mockResolvedValue({ volumes, servicesOwners: ["services"] });
  const own = { volumes: volumes.filter(({ owner }) => owner === "kim"), unsupportedAgents: [] };
  return requireOwnVolumes(
    { volumes: async () => own, on: vi.fn(), off: vi.fn(), decline: vi.fn() },
    [name],
    [],
  );
}

test("refuses a name that only another owner has, and says what to do", async () => {
  await expect(check("acme/dumps", ["services"])).rejects.toThrow(
    /belongs to the services.*job run --name \/acme\/NAME -v dumps:PATH.*volume create acme\/dumps --owner/,
  );
  await expect(check("acme/dumps", ["lee"])).rejects.toThrow('belongs to principal "lee"');
});

test("accepts the user's own volume and a new name", async () => {
  await expect(check("acme/dumps", ["services", "kim"])).resolves.toBeUndefined();
  await expect(check("scratch", ["services"])).resolves.toBeUndefined();
});
