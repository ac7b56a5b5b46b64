// The container operations that agent API clients can request.
import type { CommandInfo, ContainerInfo, Resource } from "../../contract/types.ts";
import type { ContainerKind } from "../checkpoints/records.ts";
import type { ContainerLimits, ContainerSpec } from "../runtime.ts";

/** The names of a container's ancestors and of the container itself, starting at the root. */
export type ContainerPath = readonly string[];

export interface ContainerLaunchRequest {
  readonly path: ContainerPath;
  /** A `debug` container shares everything with its parent. It is killed when it is removed or the agent restarts. */
  readonly kind: Extract<ContainerKind, "nested" | "debug" | "standalone">;
  readonly command: CommandInfo;
  readonly container?: ContainerInfo;
  readonly resources?: readonly Resource[];
  readonly io?: ContainerSpec["io"];
  /** The client's rights come from its membership of a namespace. */
  readonly byMember?: boolean;
  /** The container is not checkpointed, and is forgotten once its exit has been reported to the waiting clients. */
  readonly isEphemeral?: true;
}

export type ContainerCall =
  /** Responds when the container is running. */
  | { readonly do: "launch"; readonly request: ContainerLaunchRequest }
  /** Responds when the container has exited. */
  | { readonly do: "wait"; readonly path: ContainerPath }
  | {
      readonly do: "signal";
      readonly path: ContainerPath;
      readonly signal: "SIGTERM" | "SIGKILL";
      /** The requesting principal, if known. */
      readonly by?: string;
    }
  /** Checkpoints the limits that the runtime has applied. */
  | { readonly do: "record-limits"; readonly path: ContainerPath; readonly limits: ContainerLimits }
  /** Notes a signal that goes to the runtime directly, as the possible cause of an exit. */
  | { readonly do: "record-signal"; readonly path: ContainerPath; readonly signal: number }
  /** Removes the container's record and files. A running container is removed only if `forced` is set. */
  | { readonly do: "remove"; readonly path: ContainerPath; readonly forced?: true };
