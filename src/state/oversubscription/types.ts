// The command and the event of an agent's oversubscription gate.
import type { Oversubscription } from "../../kernel/agents/oversubscription.ts";
import type { AgentId } from "../../kernel/ids.ts";

export interface ReportOversubscription {
  readonly kind: "report-oversubscription";
  readonly agentId: AgentId;
  /** Omitted if the agent has oversubscription turned off. */
  readonly oversubscription?: Oversubscription;
}

/** An earlier event has rescinded the offers of revocable resources. Running tasks are not affected. */
export interface OversubscriptionChanged extends Omit<ReportOversubscription, "kind"> {
  readonly kind: "OversubscriptionChanged";
}
