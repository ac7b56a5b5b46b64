// Renders a role for GET_ROLES.

import type { Role } from "../../contract/types.ts";
import { add } from "../../placement/resources/resources.ts";
import { resourcesToWire } from "../convert/resources.ts";
import type { RoleInfo } from "./roles.ts";

/** A role's resources are its allocated and offered scalars, without metadata. */
export function roleView({ name, weight, frameworks, allocated, offered }: RoleInfo): Role {
  const quantities = resourcesToWire(
    add(allocated, offered)
      .filter(({ value }) => value.kind === "scalar")
      .map((each) => ({ ...each, meta: "" })),
    "refined",
    null,
  );
  return {
    name,
    weight,
    ...(frameworks.length === 0 ? {} : { frameworks: frameworks.map((value) => ({ value })) }),
    ...(quantities.length === 0 ? {} : { resources: quantities }),
  };
}
