// Cluster images for tests of the state.
import type { NewImage } from "../../../../src/kernel/images/stored-image.ts";
import type { Cluster } from "./cluster.ts";

export function digestOf(number: number): string {
  return `sha256:${number.toString(16).padEnd(63, "f")}${number.toString(16).length}`;
}

export function tagOf(name: string): string {
  return `docker.io/library/${name}`;
}

/** Its id is `digestOf(number)`. */
export function newImage(
  number: number,
  tags: readonly string[] = [],
  changes: Partial<NewImage> = {},
): NewImage {
  return {
    id: digestOf(number),
    digest: digestOf(number + 1_000_000),
    layerBytes: [1_024],
    config: '{"config":{"Env":["KEY=hush"]}}',
    created: "",
    labels: [["team", "shop"]],
    tags: tags.map((name) => ({ name: tagOf(name) })),
    isPrivate: true,
    ...changes,
  };
}

export function changeImages(cluster: Cluster, a: number, b: number): void {
  const change = { owner: b % 2 === 0 ? "" : "web", askedBy: "ops" };
  const [id, name] = [digestOf(a % 3), `web:${b % 3}`];
  const commands = [
    { kind: "add-images", images: [newImage(a % 3, [name], { digest: digestOf(100 + (b % 5)) })] },
    { kind: "add-images", images: [newImage(a % 3)], user: "kim" },
    { kind: "tag-image", id, tag: tagOf(name) },
    { kind: "untag-image", tag: tagOf(name) },
    { kind: "remove-images", ids: [id] },
  ] as const;
  cluster.try({ ...(commands[a % commands.length] ?? commands[0]), ...change });
  const [agentId] = cluster.state.agents.keys();
  if (agentId !== undefined && b % 4 === 0)
    cluster.try({ kind: "refuse-image", agentId, owner: change.owner, name });
}

/** Produces every event of images. */
export function useImage(cluster: Cluster): boolean {
  const change = { owner: "web", askedBy: "ops" };
  cluster.do({ kind: "add-images", images: [newImage(7, ["old:1"]), newImage(8)], ...change });
  cluster.do({ kind: "tag-image", id: digestOf(8), tag: tagOf("old:2"), ...change });
  cluster.do({ kind: "untag-image", tag: tagOf("old:1"), ...change });
  cluster.do({ kind: "remove-images", ids: [digestOf(7)], ...change });
  for (const agentId of [...cluster.state.agents.keys()].slice(0, 1))
    cluster.do({ kind: "refuse-image", agentId, owner: "web", name: tagOf("old:3") });
  return true;
}
