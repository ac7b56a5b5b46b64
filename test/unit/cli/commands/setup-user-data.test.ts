// How `tepui setup` keeps its cloud-init directory current.
import { X509Certificate } from "node:crypto";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { parse } from "yaml";
import { setupCommand } from "../../../../src/cli/commands/install/setup.ts";
import { userData } from "../../../../src/host/setup/user-data.ts";
import { parseInvitation } from "../../../../src/host/tls/invitation.ts";

async function newDirectory() {
  const parent = await mkdtemp(join(tmpdir(), "tepui-user-data-"));
  onTestFinished(() => rm(parent, { recursive: true }));
  const printed = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  onTestFinished(() => printed.mockRestore());
  const dir = join(parent, "c");
  return {
    dir,
    setup: (...args: string[]) => setupCommand().parseAsync([dir, ...args], { from: "user" }),
    read: (file: string) => readFile(join(dir, file), "utf8"),
  };
}

test("user data follows edited settings, added masters and renewed certificates", async () => {
  const { dir, setup, read } = await newDirectory();
  await setup("--masters", "10.0.0.1", "--package", "/opt/tepui.deb");
  await writeFile(join(dir, "m1/master.json"), " // größer: yes\r\n{}");
  await setup("--masters", "10.0.0.2");
  await setup("--renew", "--hours", "2");
  const { write_files: files } = parse(await read("cloud-init/master-m1.yaml"));
  for (const name of ["master.json", "tls.pem"])
    expect(files).toContainEqual({
      path: `/etc/tepui/${name}`,
      permissions: "0600",
      content: await read(`m1/${name}`),
    });
  const text = (await read("cloud-init/invitation")).trim();
  const agent = await read("cloud-init/agent.yaml");
  expect([agent.includes(text), agent.includes("/opt/tepui.deb"), agent.includes("PRIVATE KEY")]).toEqual([
    true,
    true,
    false,
  ]);
  const invitation = parseInvitation(text);
  expect(invitation).toMatchObject({ masters: ["10.0.0.1:5050", "10.0.0.2:5050"], region: "c" });
  const { validFrom, validTo } = new X509Certificate("cert" in invitation ? invitation.cert : "");
  // Certificates are backdated by an hour.
  expect(Date.parse(validTo) - Date.parse(validFrom)).toBe(3 * 3_600_000);
  expect((await readdir(join(dir, "cloud-init"))).filter((name) => name.endsWith(".pem"))).toHaveLength(3);
});

test("a cluster that was set up without a region gets none, because its masters would reject it", async () => {
  const { dir, setup, read } = await newDirectory();
  await setup("--masters", "10.0.0.1");
  const { masters, agents } = JSON.parse(await read("machines.json"));
  await writeFile(join(dir, "machines.json"), JSON.stringify({ masters, agents }));
  await setup("--masters", "10.0.0.2", "--agents", "10.0.0.3");
  expect(JSON.parse(await read("m2/master.json"))).not.toHaveProperty("domain");
  expect(JSON.parse(await read("a1/agent.json"))).not.toHaveProperty("region");
  expect(parseInvitation(await read("cloud-init/invitation"))).not.toHaveProperty("region");
  await expect(setup("--region", "eu")).rejects.toThrow("only to a new cluster");
});

test("rejects a package URL without a checksum, and user data that Nova would reject", async () => {
  const { setup } = await newDirectory();
  await expect(setup("--masters", "10.0.0.1", "--package", "https://example.com/t.deb")).rejects.toThrow(
    "--package-sha256",
  );
  const masterFiles = { acls: "x".repeat(49_152) };
  expect(() => userData({ masters: [], install: {}, masterFiles })).toThrow("OpenStack accepts 65535");
});

test("a proxy is remembered with its exceptions until --proxy none removes it", async () => {
  const { setup, read } = await newDirectory();
  await setup("--masters", "10.0.0.1", "--proxy", "http://proxy.test:3128");
  await setup("--proxy-exceptions", ".corp, 10.1.0.0/16");
  expect(await read("cloud-init/agent.yaml")).toMatch(/proxy\.test:3128[\s\S]*,\.corp,10\.1\.0\.0\/16/);
  await setup("--proxy", "none");
  expect(await read("cloud-init/agent.yaml")).not.toContain("proxy.test");
});
