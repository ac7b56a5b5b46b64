// Node selectors in one form, so that those of a pod and of its volumes can be combined.
import { NODE_TERMS_MAX } from "./limits.ts";
import type { NodeSelectorRequirement } from "./types.ts";

export interface NodeRequirement extends NodeSelectorRequirement {
  /** A CSI driver sets the label once it runs on the node, so a node without the label may still qualify. */
  readonly isFromDriver?: true;
}

/** A node must meet all requirements of one term. */
export type NodeTerms = readonly (readonly NodeRequirement[])[];

export const UNRESTRICTED: NodeTerms = [[]];

/** Ignores `more` if the result would have too many terms, and then allows more nodes than it should. */
export function allOf(terms: NodeTerms, more: NodeTerms): NodeTerms {
  if (more.some(({ length }) => length === 0)) return terms;
  const merged = mergeLists(more);
  if (merged.length > 1 && terms.length * merged.length > NODE_TERMS_MAX) return terms;
  return terms.flatMap((term) => merged.map((other) => [...term, ...other]));
}

/** Local volumes usually have a term for each hostname. */
function mergeLists(terms: NodeTerms): NodeTerms {
  const key = terms[0]?.[0]?.key;
  const isList = (term: NodeTerms[number]) =>
    term.length === 1 && term[0]?.key === key && term[0]?.operator === "In";
  if (key === undefined || !terms.every(isList)) return terms;
  return [
    [
      {
        ...terms[0]?.[0],
        key,
        operator: "In",
        values: [...new Set(terms.flat().flatMap(({ values = [] }) => values))],
      },
    ],
  ];
}
