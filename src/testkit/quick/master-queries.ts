// What the built-in frameworks request from the masters' HTTP API, read directly from the quick cluster's state.
import { type Resources, scalarOf, without } from "../../allocator/index.ts";
import { parseAdmissionQuery } from "../../api/admission/endpoint.ts";
import { volumeInfo } from "../../api/endpoints/tepui/volumes.ts";
import type { AdmissionRequest, AdmissionVerdict } from "../../contract/admission/api.ts";
import type { VolumeListing } from "../../contract/named-volumes.ts";
import type { AgentInfo } from "../../contract/types.ts";
import type { ListedAgent } from "../../frameworks/runtime/master-queries.ts";
import { admissionFields } from "../../frameworks/sdk/admission.ts";
import { type Namespaces, NO_NAMESPACES } from "../../frameworks/shared/definitions/namespaces.ts";
import { asId, type Millis } from "../../kernel/ids.ts";
import { selectReplacementAgent } from "../../state/admission/replacement.ts";
import { frameworkOf, isConnected } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { volumeSupport } from "../../state/named-volumes/model.ts";
import { namespaceOfVolume } from "../../state/named-volumes/namespaces.ts";
import { unusedOn } from "../../state/scheduling/grants/offers.ts";

export function listNamespaces({ namespaces, network }: ClusterState): Namespaces {
  if (namespaces.size === 0) return NO_NAMESPACES;
  const policies = new Map([...namespaces].map(([name, { policy }]) => [name, policy]));
  return { policies, hasClusterNetwork: network.allocation !== null };
}

export function listVolumes(state: ClusterState, owner: string): VolumeListing {
  return {
    volumes: [...state.namedVolumes.values()].flatMap((volume) => {
      const namespace = namespaceOfVolume(state, volume);
      return namespace !== undefined || volume.owner === owner ? volumeInfo(state, volume, namespace) : [];
    }),
    ...volumeSupport(state),
  };
}

export function listActiveAgents(state: ClusterState): readonly ListedAgent[] {
  const active = [...state.agents.values()].filter(
    (agent) => isConnected(agent) && agent.deactivation === undefined,
  );
  return active.map(({ id, spec: { hostname, attributes, resources, wire } }) => ({
    id,
    hostname,
    pid: "",
    active: true,
    attributes,
    domain: (wire as Partial<AgentInfo>).domain,
    resources: amountsOf(resources),
    used_resources: amountsOf(without(resources, unusedOn(state, id))),
  }));
}

function amountsOf(resources: Resources): ListedAgent["resources"] {
  return Object.fromEntries(
    ["cpus", "mem", "disk", "gpus"].map((name) => [name, scalarOf(resources, name) / 1_000]),
  );
}

/** The agents' part of the check, which covers images, host ports and disks, always passes. */
export function checkAdmission(
  state: ClusterState,
  wall: Millis,
  request: AdmissionRequest,
): AdmissionVerdict {
  const query = parseAdmissionQuery(admissionFields(request), frameworkOf(state, asId(request.frameworkId)));
  const chosen = typeof query === "string" ? query : selectReplacementAgent(state, wall, query, new Map());
  return typeof chosen === "string"
    ? { status: "refused", reason: chosen }
    : { status: "passed", reason: "", agentId: chosen.target.id };
}
