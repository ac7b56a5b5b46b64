// A script stands in for id(1) on a machine with a directory service.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { findHostUser } from "../../../../src/agents/runtimes/host-users.ts";

const ID = '#!/bin/sh\ncase "$*" in "-u k.park") echo 70001;; "-G k.park") echo 500 20;; *) exit 1;; esac';

test("a user that is not in /etc/passwd gets its ids and groups from the directory service", async () => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-users-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, "id"), ID, { mode: 0o755 });
  vi.stubEnv("PATH", directory);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await findHostUser("k.park")).toEqual({ uid: 70_001, gid: 500, groups: [20, 500] });
  expect(await findHostUser("no.such.user")).toBeUndefined();
});
