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
  /** About programs of unsupported versions, by executor id. */
  readonly #warnings = new Map<string, readonly string[]>();
  /** The newest configuration of each executor, by executor id. A slow executor repeats its hello before it has applied one. */
  readonly #issued = new Map<string, Promise<Configure | undefined>>();
  readonly #options: ConfiguratorOptions;

  constructor(options: ConfiguratorOptions) {
    this.#options = options;
  }

  get warnings(): readonly string[] {
    const ofMember = ({ executorId, hostname }: Member) =>
      (this.#warnings.get(executorId) ?? []).map((warning) => `agent ${hostname} ${warning}`);
    return [...new Set(this.#options.members().flatMap(ofMember))];
  }

  async onMessage({ executorId, agentId }: ExecutorRef, data: Uint8Array): Promise<void> {
    const { logger, addresses } = this.#options;
    const members = this.#options.members();
    this.#forgetAllBut(members);
    const member = members.find((each) => each.executorId === executorId && each.agentId === agentId);
    if (member === undefined) return;
    try {
      const hello = JSON.parse(new TextDecoder().decode(data)) as Hello;
      if (hello.kind !== "hello") return;
      if (member.kind === "control-plane") {
        this.version = hello.version;
        this.addressForPods = hello.addressForPods ?? this.addressForPods;
        this.missingNodePrograms.set(executorId, hello.missingNodePrograms ?? []);
      }
      this.#warnings.set(executorId, hello.warnings ?? []);
      const issued = await this.#issue(member, hello);
      const isApplied = issued === undefined || issued.revision === hello.revision;
      // The addresses can change while the certificates are issued.
      this.#send(member, { ...(isApplied ? { kind: "addresses" } : issued), ...addresses() });
    } catch (error) {
      logger.warn("cannot configure a Kubernetes executor", { executorId, error: errorMessage(error) });
    }
  }

  announceAddresses(): void {
    const { members, addresses } = this.#options;
    for (const member of members()) this.#send(member, { kind: "addresses", ...addresses() });
  }

  /** Issues certificates only if the newest ones are not current. Undefined while those of an earlier leader are. */
  #issue(member: Member, hello: Hello): Promise<Configure | undefined> {
    const { pki, clock, logger, spec, addresses } = this.#options;
    const previous = this.#issued.get(member.executorId) ?? Promise.resolve(undefined);
    const next = previous.then(async (issued) => {
      const context = { pki, spec: spec(), ...addresses(), logger, nowMs: clock.wallMs() };
      const revision = issued?.revision ?? hello.revision;
      const response = await configurationFor(context, member, { ...hello, revision });
      return response.kind === "configure" ? response : issued;
    });
    this.#issued.set(
      member.executorId,
      next.catch(() => previous),
    );
    return next;
  }

  #forgetAllBut(members: readonly Member[]): void {
    const ids = new Set(members.map(({ executorId }) => executorId));
    for (const map of [this.#issued, this.#warnings, this.missingNodePrograms])
      for (const id of map.keys()) if (!ids.has(id)) map.delete(id);
  }

  #send({ executorId, agentId }: ExecutorRef, message: Configure | Addresses): void {
    const data = new TextEncoder().encode(JSON.stringify(message));
    this.#options.send({ kind: "message", executorId, agentId, data });
  }
}
