// No parameter of the Heat template can erase a master or a permanent agent, or open an internal port. test/system/cloud
// checks it on real Heat.
// Guards: data and access.
import { expect, test } from "vitest";
import { parse } from "yaml";
import {
  PUBLISHED_PORTS_DEFAULT,
  publishablePorts,
} from "../../../../src/frameworks/shared/definitions/published-ports.ts";
import { heatTemplate } from "../../../../src/host/setup/heat-template.ts";
import type { ClusterPlan } from "../../../../src/host/setup/machines.ts";
import { containsRanges, mergeRanges } from "../../../../src/placement/resources/ranges.ts";

/** Heat applies these to a resource that exists. Only agent_count deletes a server, which is its purpose. */
const HARMLESS = /^(OS::stack_name|\w+_flavor|agent_count|batch_size|volume_size|\w+_cidr|node_port_\w+)$/;

const masters = ["10.0.0.1", "m2.example.com"].map((host, i) => ({
  name: `m${i + 1}`,
  address: { host, port: 5050 },
}));
const plan: ClusterPlan = { cluster: "production", masters, agents: [], initialMembers: masters };
const { parameters, resources } = parse(heatTemplate(plan));

test("every other parameter outside the pool is immutable", () => {
  const used = JSON.stringify({ ...resources, pool: null }).match(/(?<="get_param":")[^"]+/g) ?? [];
  expect(used).toEqual(expect.arrayContaining(["image", "m2_address"]));
  expect(used.filter((name) => !HARMLESS.test(name) && parameters[name].immutable !== true)).toEqual([]);
});

test("new user data replaces no server, and a new flavor restarts one master at a time", () => {
  const groups = [resources.agents, resources.pool].map((group) => group.properties.resource_def);
  for (const server of [resources.server_m1, resources.server_m2, ...groups])
    expect(server.properties.user_data_update_policy).toBe("IGNORE");
  expect(resources.server_m2.depends_on).toBe("server_m1");
});

interface Rule {
  readonly remote_ip_prefix?: { readonly get_param: string };
  readonly remote_group_id?: object;
  readonly protocol?: string;
  readonly port_range_min: number;
  readonly port_range_max: number;
}

const GROUPS = ["cluster_group", "master_group", "agent_group"];
const rulesOf = (group: string): readonly Rule[] =>
  resources[group].properties.rules.map((rule: Rule & { if?: [string, Rule] }) => rule.if?.[1] ?? rule);
const sourceOf = (rule: Rule) => rule.remote_ip_prefix?.get_param ?? (rule.remote_group_id && "cluster");
const openPorts = (group: string, source: string, protocol: string) =>
  mergeRanges(
    rulesOf(group)
      .filter((rule) => sourceOf(rule) === source && rule.protocol === protocol)
      .map((rule) => ({ begin: rule.port_range_min, end: rule.port_range_max })),
  );

test("web_cidr reaches only the agents' ports 80 and 443", () => {
  const fromWeb = GROUPS.map((group) => rulesOf(group).filter((rule) => sourceOf(rule) === "web_cidr"));
  const web = [80, 443].map((port) => ({ protocol: "tcp", port_range_min: port, port_range_max: port }));
  expect(fromWeb).toMatchObject([[], [], web]);
});

test("the stack uses at most half of Neutron's default quota of 100 rules", () => {
  // Neutron adds two egress rules to each group.
  expect(GROUPS.flatMap(rulesOf).length + 2 * GROUPS.length).toBeLessThanOrEqual(50);
});

test.for([
  ["client_cidr", "tcp", [53, 2376, 5050, 5059], [22, 111, 179, 5051, 5052, 8123, 10_250]],
  ["client_cidr", "udp", [53], [111, 123, 161, 323, 546, 4789, 7453]],
  ["cluster", "tcp", [53, 2376, 5050, 5059, 8123], [22, 111, 179, 5052]],
  ["cluster", "udp", [53], [111, 123, 161, 323, 546]],
] as const)(
  "%s reaches the masters' APIs and published ports over %s",
  ([source, protocol, apis, closed]) => {
    const open = openPorts("master_group", source, protocol);
    const isOpen = (port: number) => containsRanges(open, [{ begin: port, end: port }]);
    expect(containsRanges(open, publishablePorts(PUBLISHED_PORTS_DEFAULT, [5059]))).toBe(true);
    expect([...apis, ...closed].filter(isOpen)).toEqual(apis);
  },
);
