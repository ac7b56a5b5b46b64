// An agent that leaves the cluster gets a new id when it returns, although its work directory still has its volumes and
// layers. With --stay-registered it declares its former ids in an attribute, so that frameworks can follow it.

export const FORMER_IDS_ATTRIBUTE = "tepui.former-ids";
const SEPARATOR = "/";

export function formatFormerIds(ids: readonly string[]): string {
  return ids.join(SEPARATOR);
}

export function parseFormerIds(attribute: string | undefined): readonly string[] {
  return attribute?.split(SEPARATOR) ?? [];
}
