// The systemd user unit of `tepui docker context --autostart`.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import {
  findAutostart,
  installAutostart,
  removeAutostart,
} from "../../../../../src/cli/commands/docker/proxy/autostart.ts";

const CONFIG = '/home/a "b"/100%z/$c';
let home: string;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "autostart-"));
  vi.stubEnv("XDG_CONFIG_HOME", home);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

test("the unit belongs to one context, and its removal leaves no file", async () => {
  await installAutostart(CONFIG, "shop");
  await installAutostart(CONFIG, "shop");
  expect(readFileSync(findAutostart(CONFIG, "shop") ?? "", "utf8")).toContain(
    String.raw`"DOCKER_CONFIG=/home/a \"b\"/100%%z/$$c"`,
  );
  expect(findAutostart("/other", "shop")).toBeUndefined();
  await removeAutostart(CONFIG, "shop");
  expect(readdirSync(join(home, "systemd/user"), { recursive: true })).toEqual(["default.target.wants"]);
});

test.skipIf(spawnSync("systemd-analyze", ["--version"]).status !== 0)(
  "systemd accepts the unit",
  async () => {
    await installAutostart(CONFIG, "a+b");
    const { status, stderr } = spawnSync(
      "systemd-analyze",
      ["--user", "verify", findAutostart(CONFIG, "a+b") ?? ""],
      {
        env: { ...process.env, XDG_RUNTIME_DIR: home },
        encoding: "utf8",
      },
    );
    expect(stderr).not.toContain("tepui-docker");
    expect(status).toBe(0);
  },
);
