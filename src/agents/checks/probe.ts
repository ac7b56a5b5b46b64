// The probe that a due check runs, with its resolved target.
import type { ContainerId } from "../../kernel/ids.ts";
import type { ContainerLaunchRequest } from "../supervisor/container-call-types.ts";

/** A task can have one health check and one general check. */
export type CheckKind = "health" | "check";

export type Probe =
  /** A command in the task's container. */
  { readonly kind: "command"; readonly request: ContainerLaunchRequest } | NetworkProbe;

export type NetworkProbe = ServerProbe & { readonly network?: ContainerNetwork };

export type ServerProbe = {
  /** An IP address. */
  readonly host: string;
  readonly port: number;
} & (
  | { readonly kind: "http"; readonly scheme: "http" | "https"; readonly path: string }
  | { readonly kind: "tcp" }
);

/** The server's network, if it is not the host network. */
export interface ContainerNetwork {
  readonly owner: ContainerId;
  /** The address at which the host may reach the server, or null if there is none. */
  readonly address: string | null;
}

/** The input of namespace-probe.ts. `question` is the probe to run. */
export interface NamespaceProbeRequest {
  readonly question: ServerProbe;
  readonly timeoutMs: number;
}
