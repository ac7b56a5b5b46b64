// What a member who is bound to a Unix user may change in the catalog. A tag is resolved at each launch and hides the
// registry's tag, so the member who sets it decides what a colleague's task runs.
import type { ClusterImage } from "./types.ts";

type Images = readonly ClusterImage[];

const LOCAL_PREFIX = "localhost/";

/** Returns why the user may not make the change, or null. A member without a binding has a null user. */
export function checkBoundChange(user: string | null, before: Images, after: Images): string | null {
  if (user === null) return "Only the members who are bound to Unix users can change this namespace's images";
  const kept = new Set(after.map(({ id }) => id));
  if (before.some(({ id, upload }) => !kept.has(id) && upload !== undefined && upload.user !== user))
    return "The upload belongs to another Unix user";
  const [old, now, prefix] = [tagsOf(before), tagsOf(after), tagPrefixOf(user)];
  const denied = [...old.keys(), ...now.keys()].find((name) => {
    const [from, to] = [old.get(name), now.get(name)];
    if (name.startsWith(prefix) || (from?.id === to?.id && from?.isPulled === to?.isPulled)) return false;
    // A pulled tag has the content that a task would get from the registry anyway.
    return name.startsWith(LOCAL_PREFIX) || from?.isPulled === false || to?.isPulled === false;
  });
  return denied === undefined
    ? null
    : `You cannot set or remove the tag ${denied}, because other members' tasks may run it as their Unix users. ` +
        `Use a tag that starts with ${prefix} (--tag), or ask a cluster operator`;
}

function tagsOf(images: Images) {
  return new Map(
    images.flatMap(({ id, tags }) =>
      tags.map(({ name, pulled }) => [name, { id, isPulled: pulled !== undefined }] as const),
    ),
  );
}

/** A name that is not valid in a repository is written in hexadecimal, in a form that no other name has. */
function tagPrefixOf(user: string): string {
  if (/^[a-z0-9]+(?:[._-][a-z0-9]+)*$/.test(user)) return `${LOCAL_PREFIX}${user}/`;
  return `${LOCAL_PREFIX}user__${[...user].map((each) => each.charCodeAt(0).toString(16)).join("")}/`;
}
