// The changes that the master sends to its DNS server. Task messages stay encoded, so that the main thread need not
// decode them.
import type { EncodedMessage } from "../kernel/encoded-message.ts";

export type ZoneChange =
  /** Starts a full sync, which ends with `complete`. The previous zone is served until then. */
  | { readonly kind: "begin" }
  | { readonly kind: "complete" }
  /** `isOutdated` is true while the zone may lack names, because its master has not applied its log since it started. */
  | { readonly kind: "masters"; readonly masters: readonly MasterAddress[]; readonly isOutdated?: boolean }
  /** The address is null if the agent is gone. */
  | { readonly kind: "agent"; readonly id: string; readonly address: HostPort | null }
  /** The name is as in the log, such as `db.shop.svc`. The address is null once it is released. */
  | { readonly kind: "virtual-address"; readonly name: string; readonly address: string | null }
  | HealthChange
  | { readonly kind: "framework"; readonly id: string; readonly info: FrameworkAddress | null }
  | {
      readonly kind: "task";
      readonly frameworkId: string;
      readonly id: string;
      readonly task: RunningTask | null;
    };

/** The tasks that a store entry declares as not ready. Both lists are empty once it declares none or is deleted. */
export interface HealthChange {
  readonly kind: "health";
  /** The store's principal and name. A store is named after its framework. */
  readonly owner: string;
  readonly framework: string;
  readonly key: string;
  readonly pendingTasks: readonly string[];
  readonly unreadyTasks: readonly string[];
}

export interface HostPort {
  /** A host name or IP address. */
  readonly host: string;
  readonly port: number;
}

export interface MasterAddress extends HostPort {
  readonly isLeader: boolean;
}

export interface FrameworkAddress {
  readonly name: string;
  /** The framework's principal, or "". */
  readonly owner: string;
  /** The scheduler's address, if the framework provides it. */
  readonly host: string | null;
  readonly port: number | null;
}

export interface RunningTask {
  readonly agentId: string;
  /** The TaskInfo, encoded or decoded. */
  readonly info: EncodedMessage | object;
  /** The latest TaskStatus, encoded or decoded; null if there is none. */
  readonly status: EncodedMessage | object | null;
}
