// `tepui members promote` for a master that is still starting.
import { expect, test, vi } from "vitest";
import { changeMembers } from "../../../../src/cli/client/members.ts";
import { membersCommand } from "../../../../src/cli/commands/cluster/members.ts";

vi.mock("../../../../src/cli/client/members.ts", () => ({
  changeMembers: vi.fn(),
  fetchMembers: async () => ({ leader: "m1", lastIndex: 1, members: [] }),
}));
vi.mock("../../../../src/cli/output/terminal.ts");

const KEYS_UNKNOWN = { kind: "rejected", reason: "store-keys-unknown" } as const;
const promote = (...flags: string[]) =>
  membersCommand().parseAsync(["promote", "m4", "--json", ...flags], { from: "user" });

test("waits for the new master's API", async () => {
  vi.mocked(changeMembers).mockResolvedValueOnce(KEYS_UNKNOWN).mockResolvedValueOnce({ kind: "done" });
  await promote();
  expect(changeMembers).toHaveBeenCalledTimes(2);
});

test("names the cause if the API never responds", async () => {
  vi.mocked(changeMembers).mockResolvedValue(KEYS_UNKNOWN);
  await expect(promote("--timeout", "1")).rejects.toThrow("cannot check the store keys of m4");
});
