// The `-p` and `--network` flags of `tepui run`, modeled on Docker's.
import { InvalidArgumentError } from "commander";
import { hostAddressLabel } from "../../contract/host-address-label.ts";
import type { Offer, PublishedPort, TaskStatus } from "../../frameworks/sdk/index.ts";
import { formatAddress, ipVersionOf, parseHost } from "../../kernel/address.ts";
import { printNotice } from "../output/terminal.ts";
import type { FlagsOf, Setting } from "./settings.ts";

export const portSettings = [
  {
    flags: "-p, --publish <port>",
    description:
      "publish a container port on the agent: 31080:80, 127.0.0.1:31080:80/udp, or 80 for any free host port; " +
      "can be repeated",
    separator: ",",
    parse: parsePort,
  },
  {
    flags: "--network <name>",
    description: "network to join: host, bridge, none, cluster, a named network or a CNI network",
    defaultText: "bridge with --image or -p, or else host",
    parse: parseNetwork,
  },
] as const satisfies readonly Setting[];

export type PortFlags = FlagsOf<typeof portSettings>;

/** The last `--network` wins, but Docker's users expect to join all of them. */
export function parseNetwork(text: string, previous: unknown): string {
  const name = text.trim();
  if (typeof previous === "string" && previous !== name) {
    printNotice(
      `ignoring --network ${previous} because only the last --network applies; to join several networks, list them under "networks" in a definition file`,
    );
  }
  return name;
}

/** `[[ADDRESS:]HOST:]CONTAINER[/PROTOCOL]` */
function parsePort(text: string): PublishedPort {
  const match = /^(?:(?:(\[.+\]|[^:]*):)?(\d*):)?(\d+)(?:\/(\w+))?$/.exec(text.trim());
  const [, address = "", host = "", container = "", protocol = "tcp"] = match ?? [];
  const containerPort = Number(container);
  const hostPort = host === "" ? undefined : Number(host);
  const protocolName = protocol.toLowerCase();
  const isValid = [containerPort, hostPort ?? 1].every((port) => port >= 1 && port <= 65_535);
  if (
    match === null ||
    !isValid ||
    (protocolName !== "tcp" && protocolName !== "udp" && protocolName !== "sctp")
  ) {
    throw new InvalidArgumentError(
      'It must be a port mapping, such as "31080:80", "127.0.0.1:31080:80/udp" or "80".',
    );
  }
  return {
    container: containerPort,
    ...(hostPort === undefined ? {} : { host: hostPort }),
    protocol: protocolName,
    ...(address === "" ? {} : { hostAddress: parseAddress(address) }),
  };
}

function parseAddress(text: string): string {
  const host = parseHost(text);
  if (host.ok && ipVersionOf(host.value) !== null) return host.value;
  throw new InvalidArgumentError(`"${text}" is not an IP address.`);
}

/** Formats the requested host ports as a suffix for a resource string. */
export function formatHostPorts({ publish = [] }: PortFlags): string {
  const named = publish.flatMap(({ host }) => (host === undefined ? [] : `${host}-${host}`));
  return named.length === 0 ? "" : `;ports:[${[...new Set(named)].join(",")}]`;
}

/** Prints a task's published ports once it is running. */
export class PortNotices {
  #agent = "";
  #isPrinted = false;

  launched({ url, hostname }: Offer): void {
    this.#agent = url?.address.ip ?? url?.address.hostname ?? hostname;
  }

  update({ state, container_status }: TaskStatus): void {
    if (state !== "TASK_RUNNING" || this.#isPrinted) return;
    this.#isPrinted = true;
    for (const { port_mappings = [], labels } of container_status?.network_infos ?? []) {
      for (const { host_port, container_port, protocol = "tcp" } of port_mappings) {
        const label = labels?.labels?.find(({ key }) => key === hostAddressLabel(host_port, protocol));
        const address = formatAddress({ host: label?.value ?? this.#agent, port: host_port });
        printNotice(`port ${container_port}/${protocol} is published at ${address}`);
      }
    }
  }
}
