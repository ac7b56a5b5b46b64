// The load balancer of the HTTPS test: HAProxy, on a machine's loopback address, so that its clients have another address than it has.
import { join } from "node:path";
import type { Machine } from "../../../machines/machine.ts";

/** It passes TLS through, with the PROXY protocol. */
export const TCP_PORT = 8443;
/** It accepts plain HTTP, and adds X-Forwarded-For. */
export const HTTP_PORT = 8080;

export async function startBalancer(machine: Machine, proxies: readonly Machine[]): Promise<void> {
  const servers = (options: string) =>
    proxies.map(({ hostname, address }) => `  server ${hostname} ${address}:443 ${options}`).join("\n");
  const configuration = `global
  maxconn 500
defaults
  timeout connect 300ms
  timeout client 1m
  timeout server 1m
  retries 20
  option redispatch 1
listen tcp
  bind 127.0.0.1:${TCP_PORT}
${servers("send-proxy-v2")}
listen http
  mode http
  option forwardfor
  bind 127.0.0.1:${HTTP_PORT}
${servers("ssl verify none")}
`;
  await machine.write(join(machine.home, "haproxy.cfg"), configuration);
  machine.start("haproxy", ["/usr/sbin/haproxy", "-db", "-f", "haproxy.cfg"]);
}
