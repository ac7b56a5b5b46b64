// The labels of an agent's node, and whether a pod's node selector and required node affinity allow that node.
import type { OfferConstraint } from "../../sdk/pure.ts";
import type { Place } from "../../shared/placement/place.ts";
import type { NodeSelectorRequirement, Pod } from "../client/types.ts";
import { nodeNameOf } from "../model.ts";

export type Labels = Readonly<Record<string, string>>;

const NAME = "metadata.name";
export const HOSTNAME = "kubernetes.io/hostname";
const ZONE = "topology.kubernetes.io/zone";
const REGION = "topology.kubernetes.io/region";
export const AGENT_ID = "tepui/agent-id";
const AGENT_FIELDS = new Map<string, "hostname" | "zone" | "region">([
  [NAME, "hostname"],
  [HOSTNAME, "hostname"],
  [ZONE, "zone"],
  [REGION, "region"],
]);
/** The kubelet sets them. An offer does not tell their values. */
const PLATFORM_LABEL = /^(beta\.)?kubernetes\.io\/(os|arch)$/;
const LABEL_TEXT = /^[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?$/;

/** The agent's ID, zone, region and attributes, as far as they are valid labels. */
export function nodeLabelsOf({ agentId, attributes, zone, region }: Place): Labels {
  const labels = [
    ...attributes.filter(({ name }) => LABEL_TEXT.test(name)),
    { name: AGENT_ID, text: agentId },
    { name: ZONE, text: zone ?? "" },
    { name: REGION, text: region ?? "" },
  ];
  return Object.fromEntries(
    labels.filter(({ text }) => LABEL_TEXT.test(text)).map(({ name, text }) => [name, text]),
  );
}

export function allowsNode(pod: Pod, hostname: string, labels: Labels): boolean {
  const own = { ...labels, [HOSTNAME]: nodeNameOf(hostname) };
  return termsOf(pod).some((term) => term.every((requirement) => isMet(requirement, own)));
}

/** The sum of the weights of the pod's preferred node affinities that the labels meet. */
export function preferenceFor({ spec }: Pod, labels: Labels): number {
  const preferred = spec.affinity?.nodeAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  return preferred.reduce((sum, { weight, preference: { matchExpressions = [], matchFields = [] } }) => {
    return [...matchExpressions, ...matchFields].every((each) => isMet(each, labels)) ? sum + weight : sum;
  }, 0);
}

function isMet(requirement: NodeSelectorRequirement, labels: Labels): boolean {
  const value = labels[requirement.key === NAME ? HOSTNAME : requirement.key];
  return (value === undefined && PLATFORM_LABEL.test(requirement.key)) || accepts(requirement, value);
}

/** For the master's choice of an agent to preempt on, or to move a volume to. `Gt` and `Lt` only require the label. */
export function constraintsOf(pod: Pod): readonly (readonly OfferConstraint[])[] {
  return termsOf(pod).map((term) =>
    term.flatMap(({ key, operator, values = [] }): OfferConstraint | [] => {
      if (PLATFORM_LABEL.test(key)) return [];
      const agent = AGENT_FIELDS.get(key);
      const subject = agent === undefined ? { attribute: key } : { agent };
      const regex = `(?i)${values.join("|").replaceAll(".", "\\.")}`;
      if (operator === "In") return { ...subject, matches: regex };
      if (operator === "NotIn") return { ...subject, notMatches: regex };
      return { ...subject, exists: operator !== "DoesNotExist" };
    }),
  );
}

/** A node must meet all requirements of one term. */
function termsOf({ spec }: Pod): readonly (readonly NodeSelectorRequirement[])[] {
  const selector = Object.entries(spec.nodeSelector ?? {}).map(([key, value]) => {
    return { key, operator: "In", values: [value] };
  });
  const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return (required?.nodeSelectorTerms ?? [{}]).map(({ matchExpressions = [], matchFields = [] }) => [
    ...selector,
    ...matchExpressions,
    ...matchFields,
  ]);
}

function accepts({ operator, values = [] }: NodeSelectorRequirement, value: string | undefined): boolean {
  if (value === undefined) return operator === "NotIn" || operator === "DoesNotExist";
  switch (operator) {
    case "In":
      return values.includes(value);
    case "NotIn":
      return !values.includes(value);
    case "Gt":
      return Number(value) > Number(values[0]);
    case "Lt":
      return Number(value) < Number(values[0]);
    default:
      return operator === "Exists";
  }
}
