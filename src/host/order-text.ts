// What operators have asked for, as one line each.

export interface ShownOrder {
  /** Wall time, ms. */
  readonly at: number;
  readonly by: string;
  /** Of the event. */
  readonly kind: string;
  readonly action?: string;
  readonly via?: string;
  readonly about: readonly string[];
}

const DEEDS: Readonly<Record<string, string>> = {
  FrameworkRemoved: "ended framework",
  AgentDeactivated: "deactivated agent",
  AgentReactivated: "reactivated agent",
  AgentDrainStarted: "drains agent",
  AgentRemoved: "removed agent",
  AgentResourcesConverted: "changed reservations or volumes on agent",
  MaintenanceScheduled: "planned maintenance of",
  MaintenanceStarted: "began maintenance of",
  MaintenanceStopped: "ended maintenance of",
  WeightsUpdated: "set the weight of",
  QuotasUpdated: "set the quota of",
  TokenCreated: "made token",
  TokenRevoked: "revoked token",
  CertificateRevoked: "revoked certificate",
  AgentReleased: "released the id of agent",
};

export function orderText({ at, by, kind, about, action, via }: ShownOrder): string {
  const through = via === undefined ? "" : ` (via ${via})`;
  return `${new Date(at).toISOString()} ${by} ${action ?? DEEDS[kind] ?? kind} ${about.join(", ")}${through}`.trimEnd();
}
