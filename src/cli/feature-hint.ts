// The services' API reports a disabled feature in Marathon's words, which name a flag of Marathon. The CLI names Tepui's.

const MARATHON_HINT = /Enable with --enable_features (\w+)\)/;

export function withFeatureHint(error: string): string {
  return error.replace(MARATHON_HINT, (_hint, feature: string) =>
    feature === "external_volumes"
      ? "Agents do not support it"
      : `Enable it with: tepui services --enable-features ${feature}`,
  );
}
