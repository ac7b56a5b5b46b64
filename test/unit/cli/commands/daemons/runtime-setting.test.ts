import { expect, onTestFinished, test, vi } from "vitest";
import { resolveRuntime } from "../../../../../src/cli/commands/daemons/runtime-setting.ts";
import { isContainerdInstalled } from "../../../../../src/host/containers/installed.ts";

vi.mock("../../../../../src/host/containers/installed.ts");

test.each([
  ["auto", true, 0, "containerd"],
  ["auto", false, 0, "process"],
  ["auto", true, 1_000, "process"],
  ["process", true, 0, "process"],
  ["containerd", false, 0, "containerd"],
] as const)(
  "--runtime %s, with containerd installed: %s, as user %d is %s",
  async (flag, isInstalled, uid, runtime) => {
    vi.mocked(isContainerdInstalled).mockResolvedValue(isInstalled);
    const getuid = vi.spyOn(process as { getuid(): number }, "getuid").mockReturnValue(uid);
    onTestFinished(() => getuid.mockRestore());
    expect(await resolveRuntime(flag)).toBe(runtime);
  },
);
