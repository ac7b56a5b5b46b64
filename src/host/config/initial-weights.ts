// Parses a master's `--weights` flag: the cluster's initial role weights.
import { parseWeights } from "../../api/index.ts";
import type { RoleWeight } from "../../state/events.ts";

/**
 * @param parts each of the form `role=weight`
 * @throws Error that names the invalid part
 */
export function parseInitialWeights(parts: readonly string[]): readonly RoleWeight[] {
  const infos = parts.map((part) => {
    const [, role, weight] = /^\s*([^=]+?)\s*=\s*(\S+)\s*$/.exec(part) ?? [];
    if (role === undefined) throw new Error(`--weights "${part}" is not of the form role=weight`);
    return { role, weight: Number(weight) };
  });
  const weights = parseWeights(infos);
  if (!weights.ok) throw new Error(`--weights: ${weights.error}`);
  return weights.value;
}
