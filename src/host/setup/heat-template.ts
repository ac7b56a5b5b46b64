// Generates the OpenStack Heat template of a cluster. It refers to the user data files in its directory.

import { ipVersionOf } from "../../kernel/address.ts";
import { VOLUME_PLACEHOLDER } from "./boot-script.ts";
import { param, resource, securityGroups } from "./heat-security-groups.ts";
import type { ClusterPlan, Machine } from "./machines.ts";
import { formatYaml } from "./user-data.ts";

export const AGENT_USER_DATA = "agent.yaml";

export function masterUserDataFile({ name }: Machine): string {
  return `master-${name}.yaml`;
}

const serverName = (suffix: string) => ({ list_join: ["-", [param("OS::stack_name"), suffix]] });

const isEmpty = (name: string) => ({ equals: [param(name), ""] });

/** A new value would rebuild or replace the masters and the permanent agents, and erase their disks. Heat refuses it. */
const PERMANENT = { type: "string", immutable: true };

const PARAMETERS = {
  image: {
    ...PERMANENT,
    description: "Image with cloud-init and systemd. To update the pool, set pool_image",
  },
  master_flavor: { type: "string", description: "Flavor of the masters" },
  agent_flavor: { type: "string", description: "Flavor of the agents" },
  network: { ...PERMANENT, description: "Network with a subnet that contains the masters' addresses" },
  client_cidr: {
    type: "string",
    description: "Addresses that may connect to SSH, the APIs and published ports",
  },
  web_cidr: {
    type: "string",
    description:
      "Further addresses that may connect to the agents' ports 80 and 443. Let's Encrypt needs 0.0.0.0/0",
    default: "",
  },
  root_volume_size: {
    ...PERMANENT,
    type: "number",
    description:
      "Size of each server's root volume in GB, for flavors without a disk. 0 uses the flavor's disk",
    default: 0,
    constraints: [{ range: { min: 0 } }],
  },
  key_name: { ...PERMANENT, description: "SSH key pair", default: "" },
  agent_count: {
    type: "number",
    description: "Number of permanent agents",
    default: 3,
    constraints: [{ range: { min: 0 } }],
  },
  pool_size: {
    type: "number",
    description: "Number of the pool's agents",
    default: 0,
    constraints: [{ range: { min: 0 } }],
  },
  pool_user_data: {
    type: "string",
    description: "User data of the pool's new agents",
    default: "",
    hidden: true,
    constraints: [
      {
        allowed_pattern: "(?s)(#cloud-config.*)?",
        description: "Pass the output of tepui pool invite --cloud-init",
      },
    ],
  },
  pool_image: { type: "string", description: "Image of the pool, if it is not the masters'", default: "" },
  pool_flavor: { type: "string", description: "Flavor of the pool, if it is not agent_flavor", default: "" },
  pool_removed: {
    type: "comma_delimited_list",
    description: "Numbers of the pool's agents to delete. New agents fill the pool up to its size",
    default: [],
  },
  batch_size: {
    type: "number",
    description: "Number of agents that an update changes at a time",
    default: 1,
    constraints: [{ range: { min: 1 } }],
  },
  batch_pause: {
    type: "number",
    description: "Seconds for a batch of the pool to boot and join",
    default: 180,
  },
  node_port_min: { type: "number", description: "First NodePort of Kubernetes clusters", default: 30_000 },
  node_port_max: { type: "number", description: "Last NodePort of Kubernetes clusters", default: 30_999 },
  volume_size: { type: "number", description: "Size of each master's volume in GB", default: 20 },
  master_policy: {
    ...PERMANENT,
    description: "Use soft-anti-affinity if there are fewer hypervisors than masters",
    default: "anti-affinity",
    constraints: [{ allowed_values: ["anti-affinity", "soft-anti-affinity"] }],
  },
};

const CONDITIONS = {
  // Neutron refuses a duplicate rule.
  has_web_cidr: { not: { or: [isEmpty("web_cidr"), { equals: [param("web_cidr"), param("client_cidr")] }] } },
  on_flavor_disk: { equals: [param("root_volume_size"), 0] },
  on_volume: { not: "on_flavor_disk" },
  no_pool_image: isEmpty("pool_image"),
  no_pool_flavor: isEmpty("pool_flavor"),
  pool_cannot_join: { and: [isEmpty("pool_user_data"), { not: { equals: [param("pool_size"), 0] } }] },
};

/** An `if` with two arguments omits the property if its condition is false. */
function bootFrom(image: object): object {
  const volume = { image, volume_size: param("root_volume_size"), delete_on_termination: true };
  return {
    image: { if: ["on_flavor_disk", image] },
    block_device_mapping_v2: { if: ["on_volume", [volume]] },
  };
}

const SERVER = {
  ...bootFrom(param("image")),
  key_name: param("key_name"),
  config_drive: true,
  user_data_format: "RAW",
  // By default, Heat replaces a server when its invitation or certificates change. The policy REBUILD fails in Heat 27,
  // so a rebuilt server boots with its first user data.
  user_data_update_policy: "IGNORE",
};

export function heatTemplate(plan: ClusterPlan): string {
  const named = plan.masters.filter(({ address }) => ipVersionOf(address.host) === null);
  const addresses = named.map((machine) => [
    addressParameter(machine),
    { ...PERMANENT, description: `IP address that ${machine.address.host} resolves to` },
  ]);
  return formatYaml({
    heat_template_version: "2021-04-16",
    description: `Tepui cluster ${plan.cluster}. Generated by tepui setup, which overwrites this file.`,
    parameters: { ...PARAMETERS, ...Object.fromEntries(addresses) },
    conditions: CONDITIONS,
    resources: {
      ...securityGroups(plan),
      masters: { type: "OS::Nova::ServerGroup", properties: { policies: [param("master_policy")] } },
      ...Object.fromEntries(
        plan.masters.flatMap((machine) => Object.entries(masterResources(plan, machine))),
      ),
      agents: permanentAgents(plan),
      pool: poolAgents(plan),
    },
  });
}

function addressParameter({ name }: Machine): string {
  return `${name}_address`;
}

function masterResources({ masters, agents }: ClusterPlan, machine: Machine): object {
  const { name, address } = machine;
  const [server, port, volume] = [`server_${name}`, `port_${name}`, `volume_${name}`];
  const isAgent = agents.some((agent) => agent.address.host === address.host);
  const ip = ipVersionOf(address.host) === null ? param(addressParameter(machine)) : address.host;
  const template = { get_file: masterUserDataFile(machine) };
  const previous = masters[masters.indexOf(machine) - 1];
  return {
    [port]: {
      type: "OS::Neutron::Port",
      properties: {
        network: param("network"),
        fixed_ips: [{ ip_address: ip }],
        security_groups: ["cluster_group", "master_group", ...(isAgent ? ["agent_group"] : [])].map(resource),
      },
    },
    [volume]: {
      type: "OS::Cinder::Volume",
      deletion_policy: "Retain",
      properties: { name: serverName(name), size: param("volume_size") },
    },
    [server]: {
      type: "OS::Nova::Server",
      // A new flavor restarts one master at a time.
      ...(previous !== undefined && { depends_on: `server_${previous.name}` }),
      properties: {
        name: serverName(name),
        flavor: param("master_flavor"),
        ...SERVER,
        networks: [{ port: resource(port) }],
        scheduler_hints: { group: resource("masters") },
        user_data: { str_replace: { template, params: { [VOLUME_PLACEHOLDER]: resource(volume) } } },
      },
    },
    [`attachment_${name}`]: {
      type: "OS::Cinder::VolumeAttachment",
      properties: { instance_uuid: resource(server), volume_id: resource(volume) },
    },
  };
}

/** Each run of `tepui setup` changes their user data, so a pause would delay every update although nothing restarts. */
function permanentAgents(plan: ClusterPlan): object {
  const server = {
    name: serverName("agent-%index%"),
    flavor: param("agent_flavor"),
    user_data: { get_file: AGENT_USER_DATA },
  };
  return agentGroup(plan, { count: param("agent_count") }, server, 0);
}

/** A new image rebuilds these servers, or replaces those on volumes. Nova shuts a server down before a rebuild, but not before a deletion. */
function poolAgents(plan: ClusterPlan): object {
  const members = { count: param("pool_size"), removal_policies: [{ resource_list: param("pool_removed") }] };
  const server = {
    name: serverName("pool-%index%"),
    ...bootFrom({ if: ["no_pool_image", param("image"), param("pool_image")] }),
    flavor: { if: ["no_pool_flavor", param("agent_flavor"), param("pool_flavor")] },
    user_data: param("pool_user_data"),
    // A template cannot require one parameter for another, but Heat refuses an invalid format and quotes it.
    user_data_format: { if: ["pool_cannot_join", "pool_size requires pool_user_data", "RAW"] },
  };
  return agentGroup(plan, members, server, param("batch_pause"));
}

function agentGroup(
  { masters }: ClusterPlan,
  members: object,
  server: object,
  pause: number | object,
): object {
  return {
    type: "OS::Heat::ResourceGroup",
    // Otherwise DHCP could give a master's address to an agent.
    depends_on: masters.map(({ name }) => `port_${name}`),
    update_policy: { rolling_update: { max_batch_size: param("batch_size"), pause_time: pause } },
    properties: {
      ...members,
      resource_def: {
        type: "OS::Nova::Server",
        properties: {
          ...SERVER,
          networks: [{ network: param("network") }],
          security_groups: ["cluster_group", "agent_group"].map(resource),
          ...server,
        },
      },
    },
  };
}
