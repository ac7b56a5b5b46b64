// Sends a cluster's executors their certificates, and the addresses of the gateway and the API servers.
import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import type { ExecutorRef, SchedulerAction } from "../../runtime/core.ts";
import type { ClusterSpec } from "../model.ts";
import { configurationFor } from "../pki/configuration.ts";
import type { Pki } from "../pki/pki.ts";
import type { Addresses, Configure, ExecutorKind, Hello } from "../protocol.ts";

export interface Member extends ExecutorRef {
  readonly kind: ExecutorKind;
  readonly hostname: string;
}

export interface ConfiguratorOptions {
  readonly pki: Pki;
  readonly clock: Clock;
  readonly logger: Logger;
  spec(): ClusterSpec;
  addresses(): Omit<Addresses, "kind">;
  /** The executors that the framework has launched. */
  members(): readonly Member[];
  send(action: SchedulerAction): void;
}

export class Configurator {
  /** The Kubernetes version that a control plane replica reported last. */
  version: string | null = null;
  /** Where pods reach the API servers of a single machine that uses loopback addresses. */
  addressForPods: string | undefined;
  /** The programs that a control plane replica's agent lacks for a node, by executor id. */
  readonly missingNodePrograms = new Map<string, readonly string[]>();
  readonly #options: ConfiguratorOptions;

  constructor(options: ConfiguratorOptions) {
    this.#options = options;
  }

  async onMessage({ executorId, agentId }: ExecutorRef, data: Uint8Array): Promise<void> {
    const { pki, clock, logger, spec, addresses, members } = this.#options;
    const member = members().find((each) => each.executorId === executorId && each.agentId === agentId);
    if (member === undefined) return;
    try {
      const hello = JSON.parse(new TextDecoder().decode(data)) as Hello;
      if (hello.kind !== "hello") return;
      if (member.kind === "control-plane") {
        this.version = hello.version;
        this.addressForPods = hello.addressForPods ?? this.addressForPods;
        this.missingNodePrograms.set(executorId, hello.missingNodePrograms ?? []);
      }
      const context = { pki, spec: spec(), ...addresses(), logger, nowMs: clock.wallMs() };
      // The addresses can change while the certificates are issued.
      this.#send(member, { ...(await configurationFor(context, member, hello)), ...addresses() });
    } catch (error) {
      logger.warn("cannot configure a Kubernetes executor", { executorId, error: errorMessage(error) });
    }
  }

  announceAddresses(): void {
    const { members, addresses } = this.#options;
    for (const member of members()) this.#send(member, { kind: "addresses", ...addresses() });
  }

  #send({ executorId, agentId }: ExecutorRef, message: Configure | Addresses): void {
    const data = new TextEncoder().encode(JSON.stringify(message));
    this.#options.send({ kind: "message", executorId, agentId, data });
  }
}
