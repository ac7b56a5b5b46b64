// The response types of the services' routes that Marathon does not have. The web UI compiles them, so nothing that this
// file imports may use Node. Those of the ingress are in handlers/ingress.ts.
import type { ApplicationView, ReleaseResponse } from "../../../contract/calls/releases.ts";
import type { DestroyedVersions, SecretRollout, SecretView } from "../../../contract/calls/secrets.ts";
import type { HostRef } from "../../../kernel/agents/name.ts";
import type { Reply } from "../../shared/api/reply.ts";
import type { PathId } from "../../shared/definitions/types.ts";
import type { CanaryStatus } from "../canary-status.ts";
import type { Outcome } from "../core/deployments/outcomes.ts";
import type { LabelError } from "../discovery/ports.ts";
import type { Move, RebalancePlan } from "../interfaces.ts";
import type { Member } from "../model.ts";

export interface ServicesResponses {
  "POST /v2/releases": ReleaseResponse;
  "GET /v2/applications": { readonly applications: readonly ApplicationView[] };
  "GET /v2/applications/{id+}": ApplicationView;
  "POST /v2/applications/{id+}/rollback": ReleaseResponse;
  "DELETE /v2/applications/{id+}": ReleaseResponse;
  "GET /v2/outcomes": { readonly outcomes: readonly Outcome[] };
  "GET /v2/canaries": { readonly canaries: readonly CanaryStatus[] };
  "POST /v2/canaries/{id+}/promote": DeploymentResult;
  "POST /v2/rollbacks/{id+}": DeploymentResult & { readonly services: readonly RolledBackService[] };
  "GET /v2/members": { readonly members: readonly ServiceMember[] };
  "GET /v2/members/{id+}": ServicesResponses["GET /v2/members"];
  "POST /v2/members/{id+}/{number}/restart": { readonly member: ServiceMember };
  "POST /v2/members/{id+}/{number}/replace": ServicesResponses["POST /v2/members/{id+}/{number}/restart"];
  "GET /v2/rebalance": { readonly moves: readonly Moving[] };
  "POST /v2/rebalance": RebalancePlan;
  "GET /v2/volumes": { readonly volumes: readonly VolumeView[] };
  "DELETE /v2/volumes/{id+}": ServicesResponses["GET /v2/volumes"];
  "POST /v2/volumes/{id+}/{instance}/replace": { readonly instanceId: string };
  "GET /v2/discovery/errors": { readonly errors: readonly (LabelError & { readonly id: string })[] };
  "POST /v2/discovery/claims": { readonly refusal: string | undefined };
  "GET /v2/secrets": { readonly secrets: readonly SecretView[] };
  "PUT /v2/secrets/{name}": SecretView;
  "DELETE /v2/secrets/{name}": SecretView;
  "DELETE /v2/secret-versions/{name}": DestroyedVersions;
  "POST /v2/secret-rollouts/{name}": SecretRollout;
}

export type Moving = Pick<Move, "service" | "instance"> & { readonly from: string | undefined };

export type ReplyTo<Route extends keyof ServicesResponses> = Reply<ServicesResponses[Route]>;

export interface DeploymentResult {
  readonly deploymentId: string;
  readonly version: string;
}

export interface ServiceMember extends Pick<Member, "number" | "state"> {
  readonly service: string;
  readonly name: string;
  readonly isReady: boolean;
  /** Both are null while the member has no task. */
  readonly taskId: string | null;
  readonly host: string | null;
  readonly agentName?: string | undefined;
  readonly volumes: readonly string[];
}

export interface VolumeView extends HostRef {
  readonly service: PathId;
  readonly containerPath: string;
  readonly persistenceId: string;
  /** Megabytes. */
  readonly size: number | undefined;
  /** `retained` means that its service was deleted or scaled down. */
  readonly state: "in use" | "retained";
}

export interface RolledBackService {
  readonly id: PathId;
  /** Absent, like the count, if the deployment had created the service, so that the rollback deletes it. */
  readonly restoredVersion?: string;
  readonly wasHealthy?: boolean;
  readonly instances?: number;
  readonly previousInstances: number;
}
