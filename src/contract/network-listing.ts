// The bodies of /tepui/v1/networks, /tepui/v1/network-encryption and /tepui/v1/virtual-addresses.
import type { VirtualPort } from "./cluster-network.ts";

/** The cluster network and its named networks. */
export interface NetworkListing {
  /** The range of container addresses; null if the cluster network is turned off. */
  readonly range: string | null;
  readonly virtualRange: string | null;
  /** Conditions that need an operator, such as an exhausted range. */
  readonly warnings: readonly string[];
  readonly networks: readonly NamedNetworkInfo[];
  readonly agents: readonly AgentNetworkInfo[];
  /** The principals of the built-in services and jobs, which must own the networks that those use. */
  readonly servicesOwners: readonly string[];
  /** Present if all traffic between agents on the cluster network is encrypted. */
  readonly isEncrypted?: true;
}

/** The response of GET /tepui/v1/network-encryption. */
export interface NetworkEncryption {
  /** What the operator has asked for. */
  readonly target: "on" | "off";
  /** With `accepting` agents still send clear text, and with `sending` they still accept it. */
  readonly stage: "off" | "accepting" | "sending" | "on";
  /** The agents on the cluster network, except unreachable ones. */
  readonly agents: readonly {
    readonly id: string;
    readonly hostname: string;
    readonly agentName?: string;
    readonly publicKey: string | null;
    /** Why the agent cannot encrypt; null if it can. */
    readonly problem: string | null;
    /** Why the agent has not completed the stage; null if it has. */
    readonly pending: string | null;
  }[];
}

/** A network whose members can reach only each other. */
export interface NamedNetworkInfo {
  readonly name: string;
  /** The principal whose frameworks may use the network, or `namespace:` and a list of namespaces; "" allows all. */
  readonly owner: string;
  /** Milliseconds since the epoch. */
  readonly createdAt: number;
}

/** An agent's status on the cluster network. */
export interface AgentNetworkInfo {
  readonly id: string;
  readonly hostname: string;
  /** Set if the agent has a name other than its hostname. */
  readonly agentName?: string;
  readonly subnet: string | null;
  /** Why the agent cannot run tasks on the cluster network; null if it can. */
  readonly problem: string | null;
}

/** A stable address that leads to the ready tasks that name it. */
export interface VirtualAddressInfo {
  /** `db.shop.svc`, `db.marathon.l4lb.thisdcos.directory`, or the address itself. */
  readonly name: string;
  /** Null if a VIP label chose the address instead of a name. */
  readonly dnsName: string | null;
  readonly address: string;
  /** The principal whose tasks may name the address, or `namespace:NAME`; "" allows all. */
  readonly owner: string;
  /** The live tasks that name the address, ready or not. */
  readonly tasks: number;
  /** Present if a client has declared the backends. */
  readonly ports?: readonly VirtualPort[];
}
