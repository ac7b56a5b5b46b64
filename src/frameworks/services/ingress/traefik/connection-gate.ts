// Delays new connections to ports 80 and 443 while a Traefik starts or stops. Traefik listens before it has loaded its routes
// and certificates, and closes the connections whose request it has not read when it stops. A client repeats a dropped SYN
// after a second, or tries another proxy.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { errorMessage } from "../../../../kernel/errors.ts";
import type { Logger } from "../../../../kernel/ports.ts";
import { GATE_SECONDS_MAX } from "../http/limits.ts";

export interface ConnectionGate {
  close(): Promise<void>;
  open(): Promise<void>;
}

/** The ports expire from their set, so the gate also opens if this process dies. @param id unique on the machine */
export function createConnectionGate(id: number, logger: Logger): ConnectionGate {
  const table = `inet tepui_proxy_${id}`;
  const nft = async (commands: readonly string[]): Promise<void> => {
    await promisify(execFile)("nft", [commands.join("\n")], { timeout: GATE_SECONDS_MAX * 1_000 }).catch(
      (error: unknown) => logger.warn("ingress.gate-failed", { error: errorMessage(error) }),
    );
  };
  const reset = [`add table ${table}`, `delete table ${table}`];
  return {
    open: () => nft(reset),
    close: () =>
      nft([
        ...reset,
        `add table ${table}`,
        `add set ${table} ports { type inet_service; timeout ${GATE_SECONDS_MAX}s; }`,
        `add element ${table} ports { 80, 443 }`,
        `add chain ${table} input { type filter hook input priority 0; }`,
        `add rule ${table} input tcp dport @ports tcp flags & (syn | ack) == syn drop`,
      ]),
  };
}
