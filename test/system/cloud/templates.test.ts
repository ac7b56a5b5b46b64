// The user data and the Heat template of `tepui setup`, as cloud-init and Heat read them.
// Guards: nothing.

import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { tepui } from "../../support/tepui.ts";
import { installValidators, validateTemplate, validateUserData } from "./validators.ts";

const INSTALL_TIMEOUT_MS = 900_000;
const PARAMETERS = {
  image: "debian-13",
  master_flavor: "small",
  agent_flavor: "large",
  network: "private",
  client_cidr: "192.0.2.0/24",
  m3_address: "10.0.0.3",
  agent_count: 2,
};

let dir: string;
const file = (name: string) => join(dir, "production/cloud-init", name);

beforeAll(async () => {
  await installValidators();
  dir = await mkdtemp(join(tmpdir(), "tepui-templates-"));
  const machines = ["--masters", "10.0.0.1,10.0.0.2,m3.example.com", "--agents", "10.0.0.1"];
  const install = ["--package", "https://example.com/tepui.deb", "--package-sha256", "0".repeat(64)];
  const args = ["setup", "production", ...machines, ...install, "--proxy", "http://proxy.example.com:3128"];
  expect(await tepui(args, { cwd: dir })).toMatchObject({ code: 0, stderr: "" });
}, INSTALL_TIMEOUT_MS);

afterAll(() => rm(dir, { recursive: true, force: true }));

test("cloud-init accepts the user data, and would reject a misspelled key", async () => {
  for (const name of ["master-m1.yaml", "agent.yaml"])
    expect(await validateUserData(file(name))).toContain("Valid");
  const broken = join(dir, "broken.yaml");
  await writeFile(broken, (await readFile(file("agent.yaml"), "utf8")).replace("permissions:", "mode:"));
  await expect(validateUserData(broken)).rejects.toThrow("'mode' was unexpected");
});

test("Heat accepts the template, and keeps servers whose user data changes", async () => {
  const resources = await validateTemplate(file("heat.yaml"), PARAMETERS);
  expect(resources.masters?.properties).toEqual({ policies: ["anti-affinity"] });
  for (const i of [1, 2, 3]) {
    const userData = await readFile(file(`master-m${i}.yaml`), "utf8");
    expect(resources[`server_m${i}`]).toMatchObject({
      isReplacedByUserData: false,
      properties: {
        config_drive: true,
        scheduler_hints: { group: "id-of-masters" },
        user_data: userData.replace("volume=TEPUI_VOLUME_ID", `volume=id-of-volume_m${i}`),
      },
    });
    expect(resources[`port_m${i}`]?.properties.fixed_ips).toMatchObject([{ ip_address: `10.0.0.${i}` }]);
    expect(resources[`volume_m${i}`]?.deletionPolicy).toBe("Retain");
  }
  expect(resources.port_m1?.properties.security_groups).toContain("id-of-agent_group");
  expect(resources.port_m2?.properties.security_groups).not.toContain("id-of-agent_group");
  const rules = resources.master_group?.properties.rules as readonly { readonly port_range_min: number }[];
  expect(rules.filter((rule) => rule.port_range_min === 5052)).toMatchObject([
    { remote_mode: "remote_group_id", remote_group_id: null, remote_ip_prefix: null },
  ]);
  const userData = await readFile(file("agent.yaml"), "utf8");
  expect(resources.agents?.members).toMatchObject(
    [0, 1].map((i) => ({
      isReplacedByUserData: false,
      properties: { name: `test-agent-${i}`, config_drive: true, user_data: userData },
    })),
  );
});

test("clients reach NodePorts and Docker's published ports, and no internal port", async () => {
  const resources = await validateTemplate(file("heat.yaml"), PARAMETERS);
  const open = (group: string, protocol: string) => {
    const rules = resources[group]?.properties.rules as readonly Readonly<Record<string, unknown>>[];
    return [80, 4789, 5052, 5432, 7453, 8080, 8123, 10_250, 30_000, 30_999, 60_999].filter((port) =>
      rules.some(
        (rule) =>
          rule.remote_ip_prefix === PARAMETERS.client_cidr &&
          rule.protocol === protocol &&
          Number(rule.port_range_min) <= port &&
          port <= Number(rule.port_range_max),
      ),
    );
  };
  expect(open("master_group", "tcp")).toEqual([80, 4789, 5432, 7453, 8080, 30_000, 30_999, 60_999]);
  expect(open("master_group", "udp")).toEqual([80, 5052, 5432, 8080, 8123, 10_250, 30_000, 30_999, 60_999]);
  expect(open("agent_group", "tcp")).toEqual([80, 30_000, 30_999]);
  expect(open("agent_group", "udp")).toEqual([30_000, 30_999]);
});

test.for([
  ["", []],
  [PARAMETERS.client_cidr, []],
  ["0.0.0.0/0", [80, 443]],
] as const)("web_cidr '%s' adds rules for the ports %j", async ([web_cidr, added]) => {
  const rulesWith = async (more: object) =>
    Object.values(await validateTemplate(file("heat.yaml"), { ...PARAMETERS, ...more })).flatMap(
      ({ properties }) => (properties.rules ?? []) as readonly Readonly<Record<string, unknown>>[],
    );
  const [before, after] = await Promise.all([rulesWith({}), rulesWith({ web_cidr })]);
  expect(after).toHaveLength(before.length + added.length);
  expect(after.filter((rule) => !before.some((each) => isDeepStrictEqual(each, rule)))).toMatchObject(
    added.map((port) => ({ remote_ip_prefix: web_cidr, port_range_min: port, port_range_max: port })),
  );
});

test("Heat would reject a misspelled property of the agents", async () => {
  const template = await readFile(file("heat.yaml"), "utf8");
  await writeFile(file("broken.yaml"), template.replace(/(resource_def:.*?)config_drive/s, "$1configdrive"));
  await expect(validateTemplate(file("broken.yaml"), PARAMETERS)).rejects.toThrow(
    "Unknown Property configdrive",
  );
});
