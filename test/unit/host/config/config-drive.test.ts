// The attributes and fault domain that an agent takes from its config drive.
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { readConfigDrive, withInstance } from "../../../../src/host/config/config-drive.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";

const UNSET = { attributes: [], domain: null };

test("an agent that knows no region gets no fault domain, which its masters could reject", () => {
  expect(withInstance(UNSET, { zone: "a" })).toEqual({
    attributes: [{ name: "zone", type: "TEXT", text: { value: "a" } }],
    domain: null,
  });
});

test("--domain takes precedence over the config drive", () => {
  const domain = { region: "us", zone: "b" };
  expect(withInstance({ ...UNSET, domain }, { zone: "a" }, "eu").domain).toEqual(domain);
});

test("skips a null zone, and names a drive that cannot be read", async () => {
  const dir = await mkdtemp(join(tmpdir(), "tepui-config-drive-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  await expect(readConfigDrive(dir, silentLogger)).rejects.toThrow(`meta_data.json from ${dir}`);
  await mkdir(join(dir, "openstack/latest"), { recursive: true });
  await writeFile(join(dir, "openstack/latest/meta_data.json"), '{"uuid":"i-1","availability_zone":null}');
  expect(await readConfigDrive(dir, silentLogger)).toEqual({ instance_id: "i-1" });
  expect(await readConfigDrive(" None", silentLogger)).toEqual({});
});
