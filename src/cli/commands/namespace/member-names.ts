// Resolves the names by which `tepui namespace show` lists a member.
import { formatMember } from "../../../access/namespaces.ts";
import type { NamespaceInfo } from "../../../contract/namespace-listing.ts";

/**
 * Returns the member that `text` names, or the token of that principal. Other text is left for the master to reject.
 * @throws Error if several tokens have the name
 */
export function resolveMember({ name, members }: NamespaceInfo, text: string): string {
  const wanted = text.trim();
  if (members.some((member) => formatMember(member) === wanted)) return wanted;
  const tokens = members
    .filter(({ principal }) => principal === wanted || principal === `${name}:${wanted}`)
    .map(formatMember);
  if (tokens.length > 1)
    throw new Error(`${wanted} has several tokens in namespace ${name}; specify one of ${tokens.join(", ")}`);
  return tokens[0] ?? text;
}
