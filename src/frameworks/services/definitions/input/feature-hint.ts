// The services API reports a disabled feature with Marathon's message, which names a Marathon flag. The CLI substitutes
// Tepui's flag.

const MARATHON_HINT = /Enable with --enable_features (\w+)\)/;

export function withFeatureHint(error: string): string {
  return error.replace(MARATHON_HINT, (_hint, feature: string) =>
    feature === "external_volumes"
      ? "Agents do not support it"
      : `Enable it with: tepui services --enable-features ${feature}`,
  );
}
