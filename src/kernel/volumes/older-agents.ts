// The attribute that the masters add to the offers of an agent whose release has no shared storage and no subpaths.

const NO_VOLUME_OPTIONS = { name: "tepui.no-volume-options", text: "true" };

export const TOO_OLD_FOR_VOLUME_OPTIONS = "too old for shared storage and subpaths";

/** Returns the attributes of an offer, with this one if the agent needs it. */
export function withVolumeAttribute(
  attributes: readonly (typeof NO_VOLUME_OPTIONS)[],
  agent: { readonly takesVolumeOptions?: true },
): readonly (typeof NO_VOLUME_OPTIONS)[] {
  return agent.takesVolumeOptions ? attributes : [...attributes, NO_VOLUME_OPTIONS];
}

export function lacksVolumeOptions({
  attributes,
}: {
  readonly attributes?: readonly { readonly name: string }[];
}): boolean {
  return attributes?.some(({ name }) => name === NO_VOLUME_OPTIONS.name) === true;
}
