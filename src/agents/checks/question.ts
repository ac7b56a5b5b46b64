// The probe that a due check runs, with its resolved target.
import type { ContainerId } from "../../kernel/ids.ts";
import type { ContainerOrder } from "../container-orders.ts";

/** A task can have one health check and one general check. */
export type Purpose = "health" | "check";

export type Asked =
  /** A command in the task's container. */
  { readonly kind: "command"; readonly order: ContainerOrder } | AskedServer;

export type AskedServer = ServerQuestion & { readonly network?: OwnNetwork };

export type ServerQuestion = {
  /** An IP address. */
  readonly host: string;
  readonly port: number;
} & (
  | { readonly kind: "http"; readonly scheme: "http" | "https"; readonly path: string }
  | { readonly kind: "tcp" }
);

/** The server's network, if it is not the host network. */
export interface OwnNetwork {
  readonly owner: ContainerId;
  /** The address at which the host may reach the server, or null if there is none. */
  readonly address: string | null;
}

/** The input of namespace-probe.ts. */
export interface InsideOrder {
  readonly question: ServerQuestion;
  readonly timeoutMs: number;
}
