// What the CLI and the web UI say about secrets.
import type { DestroyedVersions, SecretUser, SecretView } from "./secrets.ts";

export function namesOf(users: readonly SecretUser[]): string {
  return users.map(nameOf).join(", ");
}

export function nameOf({ kind, id }: SecretUser): string {
  return kind === "job" ? `job ${id}` : id;
}

/** Marks the users that are pinned to an older version. */
export function usersText(users: readonly SecretUser[]): string {
  return users
    .map((each) =>
      each.isOutdated && each.version !== undefined
        ? `${nameOf(each)} (version ${each.version})`
        : nameOf(each),
    )
    .join(", ");
}

export function setText({ name, isUnchanged, usedBy }: SecretView): string {
  const result = `Secret ${name} ${isUnchanged ? "has this value already" : "is set"}.`;
  if (usedBy === undefined) return `${result} Running tasks keep their value.`;
  const outdated = usedBy.filter(({ isOutdated }) => isOutdated);
  const others = usedBy.filter(({ isOutdated }) => !isOutdated);
  return [
    result,
    ...(others.length === 0 ? [] : [`New tasks of ${namesOf(others)} get it.`]),
    ...(outdated.length === 0 ? [] : [`These keep the value that they have: ${usersText(outdated)}.`]),
  ].join(" ");
}

export function failedValueText({ name, version }: Pick<SecretView, "name" | "version">): string {
  return (
    `version ${version} of ${name} has failed in a deployment, but is still the current value, so the next apply or restart would take it; ` +
    `if it is wrong, set the right value with tepui secret set ${name}`
  );
}

export const DESTROYED_VALUES_REMAIN =
  "The masters' log, its archive and earlier backups still hold the ciphertext, so also revoke a leaked value where it is accepted.";

export function destroyedText({
  name,
  version,
  destroyed,
  usedBy = [],
}: DestroyedVersions): readonly string[] {
  if (destroyed.length === 0) return [`Secret ${name} has no older values.`, DESTROYED_VALUES_REMAIN];
  const running = usedBy.filter((each) => each.version !== undefined && destroyed.includes(each.version));
  return [
    `Destroyed ${destroyed.length === 1 ? "version" : "versions"} ${destroyed.join(", ")} of ${name}. ` +
      `Whatever was pinned to a destroyed version, including a rollback, now gets the current value (version ${version}).`,
    DESTROYED_VALUES_REMAIN,
    ...(running.length === 0
      ? []
      : [`The running tasks of ${namesOf(running)} still have a destroyed value.`]),
  ];
}
