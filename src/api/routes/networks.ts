// The routes for the cluster network, named networks and virtual addresses.
import * as z from "zod";
import { json } from "../../contract/calls/route.ts";
import { isDnsName, isLink, isStaticAddress } from "../../contract/cluster-network.ts";
import type {
  NetworkEncryption,
  NetworkListing,
  VirtualAddressInfo,
} from "../../contract/network-listing.ts";
import { ipVersionOf } from "../../kernel/address.ts";
import { asId, type FrameworkId, type TaskId } from "../../kernel/ids.ts";
import { FLAG, fields, ID, list, type MasterRoutes, must } from "./fields.ts";

const LOWERCASE = z.string().trim().toLowerCase();
const isDistinct = (all: readonly string[]) => new Set(all).size === all.length;

function names(isValid: (name: string) => boolean, expected: string) {
  return list(LOWERCASE.refine(isValid, must(`be ${expected}`)))
    .refine(isDistinct, must("have no duplicates"))
    .nullish();
}

const MEMBERSHIP = fields("NetworkMembership", {
  name: ID.trim(),
  aliases: names(isDnsName, "a DNS name"),
  links: names(isLink, "a link"),
  isInternal: FLAG,
  address: z.string(must("be an address such as 172.20.0.5/24")).trim().refine(isStaticAddress).optional(),
});

const A_PORT = must("be a port");
const PORT = z
  .union([z.number(), z.string().transform(Number)], A_PORT)
  .pipe(z.int(A_PORT).min(1).max(65_535));
const BACKEND = z.object({
  address: z
    .string(must("be an IPv4 address"))
    .trim()
    .refine((address) => ipVersionOf(address) === 4),
  port: PORT,
});
const VIRTUAL_PORT = fields("VirtualPort", {
  protocol: LOWERCASE.nullish()
    .transform((given) => given ?? "tcp")
    .pipe(z.enum(["tcp", "udp"])),
  port: PORT,
  backends: list(BACKEND),
});

export const NETWORK_ROUTES = {
  /** List the ranges, the named networks and the agents' subnets. */
  "GET /tepui/v1/networks": { response: json<NetworkListing>("NetworkList") },
  /** Create a named network; needs `manage_networks` for its owner or namespace. */
  "POST /tepui/v1/networks": {
    query: {
      owner:
        "The principal whose frameworks may use the network, or `namespace:A,B` to share it between namespaces. Default: the client's principal. Ignored for a name such as `shop/backend`.",
    },
    body: fields("NetworkRequest", { name: z.string().trim() }),
    statuses: { 409: "The network has another owner, or the cluster network is off." },
  },
  /** Delete a named network; needs `manage_networks` for its owner or namespace. */
  "DELETE /tepui/v1/networks": {
    required: { name: "The network's name." },
    statuses: { 404: "No such network.", 409: "A task is on the network." },
  },
  /** List the virtual addresses that the client may view. */
  "GET /tepui/v1/virtual-addresses": {
    response: json<{ readonly addresses: readonly VirtualAddressInfo[] }>("VirtualAddressList"),
  },
  /** Declare the backends of a service name; needs `manage_networks` for its owner or namespace. */
  "POST /tepui/v1/virtual-addresses": {
    body: fields("BackendsRequest", {
      name: LOWERCASE.refine(isDnsName, must("be a service name such as db.shop")),
      ports: list(VIRTUAL_PORT),
    }),
    statuses: { 409: "Tasks back the name, it has another owner, or a backend is outside the cluster." },
  },
  /** Release a virtual address; needs `manage_networks` for its owner. */
  "DELETE /tepui/v1/virtual-addresses": {
    required: { name: "The service name, the DNS name or the address." },
    statuses: { 404: "No such address.", 409: "A task names the address." },
  },
  /** Request a path of the DNS server's HTTP API. Append the path without its `/v1`, as in `/tepui/v1/dns/enumerate`. */
  "GET /tepui/v1/dns": { needs: ["view_tasks"], requiresAllObjects: true, response: "application/json" },
  /** Show the stage of the cluster network's encryption, and each agent's progress. */
  "GET /tepui/v1/network-encryption": { needs: ["get_endpoints"], response: json<NetworkEncryption>() },
  /** Start to turn the cluster network's encryption on or off, or to rotate the agents' keys. */
  "POST /tepui/v1/network-encryption": {
    needs: ["change_members"],
    body: fields("NetworkEncryptionRequest", { action: z.enum(["on", "off", "rotate"]) }),
    statuses: { 409: "An agent cannot encrypt, or there are no keys in use to rotate." },
  },
  /**
   * Replace the networks and aliases of a running task, and wait until the agents have applied them; needs `manage_networks` for its
   * framework's principal.
   */
  "PUT /tepui/v1/task-networks": {
    body: fields("TaskNetworksRequest", {
      frameworkId: ID.transform(asId<FrameworkId>),
      taskId: ID.transform(asId<TaskId>),
      networks: list(MEMBERSHIP).refine(
        (all) => isDistinct(all.map(({ name }) => name)),
        must("have no duplicates"),
      ),
    }),
    statuses: {
      404: "The task is not running.",
      409: "The task has no address on the cluster network, has an executor, or may not join a network.",
    },
  },
} as const satisfies MasterRoutes;
