// Neither the tests nor the product may remove host packages. Runs the real apt-get in simulation mode, on a private
// package database in which Docker is installed.
// Guards: nothing.
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findInstalled } from "../../../src/agents/runtimes/programs.ts";
import { ensurePrograms } from "../../support/programs.ts";
import { tepui } from "../../support/tepui.ts";

let directory: string;
let env: { PATH: string; APT_CONFIG: string; LC_ALL: string };

const stanza = (name: string, more: string) =>
  `Package: ${name}\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n${more}\n\n`;
const program = (path: string, script: string) => writeFile(path, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
const aptOutput = () => readFile(join(directory, "apt.log"), "utf8").catch(() => "");

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "tepui-install-"));
  for (const name of ["bin", "repository", "lists/partial", "cache", "empty"])
    await mkdir(join(directory, name), { recursive: true });
  const installed = "Status: install ok installed";
  await writeFile(
    join(directory, "status"),
    stanza("containerd.io", `${installed}\nConflicts: containerd, runc, etcd-server`) +
      stanza("docker-ce", `${installed}\nDepends: containerd.io`),
  );
  const offered = ["containerd", "runc", "etcd-server"].map((name) =>
    stanza(name, `Filename: ./${name}.deb\nSize: 1`),
  );
  await writeFile(join(directory, "repository/Packages"), offered.join(""));
  await writeFile(join(directory, "sources.list"), `deb [trusted=yes] file:${directory}/repository ./\n`);
  const settings = {
    "Dir::State::status": "status",
    "Dir::State::lists": "lists",
    "Dir::State::extended_states": "extended_states",
    "Dir::Cache": "cache",
    "Dir::Etc::sourcelist": "sources.list",
    "Dir::Etc::sourceparts": "empty",
    "Dir::Etc::parts": "empty",
  };
  const lines = Object.entries(settings).map(([name, path]) => `${name} "${join(directory, path)}";`);
  await writeFile(join(directory, "apt.conf"), [...lines, 'APT::Get::Simulate "true";', ""].join("\n"));
  await program(join(directory, "bin/apt-get"), `exec /usr/bin/apt-get "$@" >> ${directory}/apt.log 2>&1`);
  await program(join(directory, "bin/systemctl"), "exit 0");
  env = {
    PATH: `${directory}/bin:${process.env.PATH}`,
    APT_CONFIG: join(directory, "apt.conf"),
    LC_ALL: "C",
  };
});

afterAll(() => rm(directory, { recursive: true, force: true }));

test("programs that another package provides are not installed again", async () => {
  await ensurePrograms(["containerd", "runc"], env);
  expect(await aptOutput()).toBe("");
});

test("`tepui up --runtime containerd` names the missing program and installs nothing", async () => {
  const hide = `mount --bind /dev/null "$(realpath ${await findInstalled("runc")})" && exec "$@"`;
  const ended = await tepui(
    ["up", "--runtime", "containerd", "--once", "--data-dir", join(directory, "data")],
    {
      env,
      inside: ["unshare", "--mount", "sh", "-c", hide, "sh"],
    },
  );
  expect(ended).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('needs runc: run "apt-get install --no-remove runc"'),
  });
  expect(await aptOutput()).toBe("");
});

test("an installation that would remove Docker is refused", async () => {
  await expect(ensurePrograms(["etcd"], { ...env, PATH: `${directory}/bin` })).rejects.toThrow(
    "not without removing a package",
  );
  expect(await aptOutput()).toContain("Packages need to be removed but remove is disabled");
  expect(await aptOutput()).not.toContain("Remv");
});
