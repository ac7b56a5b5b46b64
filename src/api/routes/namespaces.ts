// The routes for namespaces and their members.

import * as z from "zod";
import { MEMBER_ROLES } from "../../access/namespaces.ts";
import { json } from "../../contract/calls/route.ts";
import type { NamespaceChanges, NamespaceInfo } from "../../contract/namespace-listing.ts";
import { findResourceMistake } from "../../contract/schema/resource-names.ts";
import type { RemainsListing } from "../../kernel/declarations/remains.ts";
import { FLAG, list, type MasterRoutes, onlyFields } from "./fields.ts";

export interface NamespaceList {
  readonly namespaces: readonly NamespaceInfo[];
  readonly localNetworks?: readonly string[];
  /** Only with `after`. */
  readonly version?: string;
}

const ROLE = z.enum(MEMBER_ROLES);
/** A limit on a mistyped resource would limit nothing. */
const AMOUNTS = z
  .record(z.string(), z.number())
  .superRefine((amounts, context) => {
    for (const name of Object.keys(amounts)) {
      const message = findResourceMistake({ name, type: "SCALAR" });
      if (message !== null) return context.addIssue({ code: "custom", message });
    }
  })
  .nullish();
/** src/access validates the policy and the bindings. */
const SETTINGS = {
  policy: z.custom<NamespaceChanges["policy"]>().optional(),
  guarantees: AMOUNTS,
  limits: AMOUNTS,
  force: FLAG,
};
const MEMBER = z.object({ kind: z.string().default("principal"), name: z.string(), role: ROLE });
const NOT_FOUND = { 404: "No such namespace." };

export const NAMESPACE_ROUTES = {
  /** List the namespaces that the client may view. */
  "GET /tepui/v1/namespaces": {
    query: {
      details: "`false` leaves out the members, the quota and the usage.",
      after:
        "The `version` of an earlier response, or empty. Waits for up to 45 s until a namespace is created, changed or deleted.",
    },
    response: json<NamespaceList>(),
    statuses: { 304: "The list still has the version `after`." },
  },
  /** Get a namespace. */
  "GET /tepui/v1/namespaces/{name}": { response: json<NamespaceInfo>("Namespace"), statuses: NOT_FOUND },
  /** List what a namespace owns, or has left at its deletion; needs `manage_namespaces`. */
  "GET /tepui/v1/namespaces/{name}/remains": { response: json<RemainsListing>(), statuses: NOT_FOUND },
  /** Create a namespace; needs `manage_namespaces`. */
  "POST /tepui/v1/namespaces": {
    body: onlyFields("NewNamespace", {
      name: z.string(),
      members: list(MEMBER).nullish(),
      adopt: FLAG,
      ...SETTINGS,
    }),
    statuses: {
      409: "The namespace exists, a deleted one of its name has left objects, or a limit is reached.",
    },
  },
  /** Change a namespace's quota or policy; needs `manage_namespaces`. */
  "PUT /tepui/v1/namespaces/{name}": {
    body: onlyFields("NamespaceChanges", {
      ...SETTINGS,
      unixUser: z.custom<NamespaceChanges["unixUser"]>().optional(),
    }),
    statuses: NOT_FOUND,
  },
  /** Add a member or change its role; needs `manage_namespace_members`. The member is a principal, `token:ID` or `group:NAME`. */
  "PUT /tepui/v1/namespaces/{name}/members/{member+}": {
    body: onlyFields("MemberRequest", { role: ROLE }),
    statuses: NOT_FOUND,
  },
  /** Delete a namespace with its quotas and tokens; needs `manage_namespaces`. */
  "DELETE /tepui/v1/namespaces/{name}": { statuses: { ...NOT_FOUND, 409: "The namespace is not empty." } },
  /** Remove a member; needs `manage_namespace_members`. */
  "DELETE /tepui/v1/namespaces/{name}/members/{member+}": {
    statuses: { 404: "No such namespace or member." },
  },
  /** Restore a confined principal's cluster-wide rights. */
  "DELETE /tepui/v1/confined-principals": {
    needs: ["manage_namespaces"],
    required: { name: "A principal or `token:ID`." },
    statuses: { 404: "The principal is not confined." },
  },
} as const satisfies MasterRoutes;
