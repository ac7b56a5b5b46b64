// The flags that child processes inherit.
import { expect, test } from "vitest";
import { launcherCommand } from "../../../src/host/launcher.ts";

test("passes on Node's flags, except command-specific ones", () => {
  const flags = launcherCommand(["--disable-sigusr1", "--import", "x.mjs"]).find((word) =>
    word.startsWith("TEPUI_NODE_FLAGS="),
  );
  expect(flags).toBe("TEPUI_NODE_FLAGS=--import x.mjs");
});
