// `/roles`: each role's weight, quota and resources, as plain numbers.

import { compareText } from "../../../kernel/ids.ts";
import type { Resources } from "../../../placement/resources/resources.ts";
import { add, scalarOf } from "../../../placement/resources/resources.ts";
import type { RoleInfo } from "../../operator/roles.ts";

const NONE: ReadonlyMap<string, number> = new Map();

type Json = { readonly [field: string]: unknown };

export function rolesJson(all: readonly RoleInfo[]): string {
  return JSON.stringify({ roles: all.map(roleJson) });
}

function roleJson(role: RoleInfo): Json {
  const { name, weight, frameworks, allocated, offered, reserved, quota, consumed } = role;
  return {
    name,
    weight,
    quota: {
      role: name,
      guarantee: amounts(quota?.guarantees ?? NONE),
      limit: amounts(quota?.limits ?? NONE),
      consumed: quantities(consumed),
    },
    resources: quantities(add(allocated, offered)),
    allocated: quantities(allocated),
    offered: quantities(offered),
    reserved: quantities(reserved),
    frameworks,
  };
}

function amounts(millis: ReadonlyMap<string, number>): Json {
  return Object.fromEntries(
    [...millis].sort(([a], [b]) => compareText(a, b)).map(([name, amount]) => [name, amount / 1_000]),
  );
}

/** Returns one number per resource name. Ranges and sets are counted by their elements. */
function quantities(resources: Resources): Json {
  const sums = new Map<string, number>();
  for (const { name, value } of resources) {
    const amount =
      value.kind === "scalar"
        ? scalarOf(resources, name) / 1_000
        : value.kind === "ranges"
          ? value.ranges.reduce((all, { begin, end }) => all + end - begin + 1, 0)
          : value.items.length;
    sums.set(name, value.kind === "scalar" ? amount : (sums.get(name) ?? 0) + amount);
  }
  return Object.fromEntries([...sums].sort(([a], [b]) => (a < b ? -1 : 1)));
}
