// `docker rmi` and `docker image prune`: what they untag, delete and refuse.
import { expect, test, vi } from "vitest";
import { EngineError } from "../../../../../src/frameworks/docker/http/errors.ts";
import { pruneImages, removeImage } from "../../../../../src/frameworks/docker/images/remove.ts";

const ID = `sha256:abc${"1".repeat(61)}`;
const DIGEST = `web@sha256:${"2".repeat(64)}`;
const full = (name: string) => `docker.io/library/${name}`;

interface Situation {
  readonly tags?: string[];
  readonly digests?: string[];
  /** Of a container with the image. */
  readonly status?: string;
  /** The status with which the masters refuse the deletion. */
  readonly refusal?: number;
}

function setUp({ tags = ["web:1"], digests = [], status, refusal }: Situation) {
  const image = {
    id: ID,
    tags: tags.map(full),
    repoDigests: digests.map(full),
    labels: { a: "1" },
    sizeBytes: 7,
    created: "2020-01-01T00:00:00Z",
  };
  const [changes, events]: [string[], { action: string }[]] = [[], []];
  const client = {
    list: async () => [image],
    prune: vi.fn(async (_: object) => [image]),
    untag: async (tag: string) => changes.push(tag.replace(full(""), "")),
    remove: async (id: string) =>
      refusal ? Promise.reject(new EngineError(refusal, "refused")) : changes.push(id),
  };
  const containers = [
    { id: "other", status: "running", definition: {} },
    ...(status ? [{ id: "c1", status, definition: { imageId: ID } }] : []),
  ];
  const engine = {
    images: { client, inspect: async () => image },
    containers: { list: () => containers },
    events: { emit: (event: { action: string }) => events.push(event) },
    clock: { wallMs: () => 0 },
  };
  const call = (query: Record<string, string>, name = "") =>
    ({ engine, caller: { namespace: "shop" }, params: { name }, query: new URLSearchParams(query) }) as never;
  const rmi = (args: string) =>
    removeImage(call(args.startsWith("-f ") ? { force: "1" } : {}, args.replace("-f ", "")));
  const prune = (filters: object) => pruneImages(call({ filters: JSON.stringify(filters) }));
  return { rmi, prune, changes, events, client };
}

test.each<[string, Situation, string[]]>([
  ["web:1", { digests: [DIGEST] }, ["web:1", DIGEST]],
  [DIGEST, { tags: [], digests: [DIGEST] }, [DIGEST]],
  ["abc", { digests: [DIGEST] }, ["web:1", DIGEST]],
  ["-f sha256:abc", { tags: ["web:2", "api:1"] }, ["api:1", "web:2"]],
])("rmi %s deletes the image with %j", async (args, situation, names) => {
  const { rmi, changes, events } = setUp(situation);
  expect(await rmi(args)).toEqual({
    status: 200,
    body: [...names.map((Untagged) => ({ Untagged })), { Deleted: ID }],
  });
  expect(changes).toEqual([ID]);
  expect(events.map(({ action }) => action)).toEqual([...names.map(() => "untag"), "delete"]);
});

test.each<[string, Situation]>([
  ["web:1", { tags: ["web:1", "web:2"] }],
  ["-f web:1", { status: "running" }],
  ["-f web:1", { refusal: 409 }],
  ["-f abc", { status: "exited" }],
])("rmi %s only removes the tag with %j", async (args, situation) => {
  const { rmi, changes } = setUp(situation);
  expect((await rmi(args)).body).toEqual([{ Untagged: "web:1" }]);
  expect(changes).toEqual(["web:1"]);
});

const byName = (user: string) =>
  `remove repository reference "web:1" (must force) - ${user} is using its referenced image abc111111111`;
const byId = (force: string, cause: string) => `delete abc111111111 (${force} be forced) - image is ${cause}`;
const RUNNING = byId("cannot", "being used by running container c1");

test.each<[string, Situation, string]>([
  [DIGEST, {}, `remove the digest reference "${DIGEST}" of a tagged image; remove its tags`],
  ["web:1", { status: "exited" }, byName("container c1")],
  ["web:1", { refusal: 409 }, byName("a service or task")],
  ["-f abc", { status: "running" }, RUNNING],
  ["-f abc", { status: "paused" }, RUNNING],
  ["-f abc", { status: "restarting" }, RUNNING],
  ["abc", { status: "exited" }, byId("must", "being used by stopped container c1")],
  ["abc", { tags: ["web:1", "web:2"] }, byId("must", "referenced in multiple repositories")],
  ["abc", { tags: ["api:1"], digests: [DIGEST] }, byId("must", "referenced in multiple repositories")],
  ["-f abc", { refusal: 409 }, byId("cannot", "being used by a running service or task")],
])("rmi %s is refused with %j", async (args, situation, cause) => {
  const { rmi, changes } = setUp(situation);
  await expect(rmi(args)).rejects.toMatchObject({ status: 409, message: `conflict: unable to ${cause}` });
  expect(changes).toEqual([]);
});

test("an unavailable master is no conflict", async () => {
  await expect(setUp({ refusal: 503 }).rmi("-f web:1")).rejects.toMatchObject({ status: 503 });
});

test.each([
  [{}, false],
  [{ dangling: ["true"] }, false],
  [{ dangling: ["false"] }, true],
])("a prune with %j includes tagged images: %s", async (filters, all) => {
  const { prune, client, events } = setUp({ tags: [] });
  expect(await prune(filters)).toEqual({
    status: 200,
    body: { ImagesDeleted: [{ Deleted: ID }], SpaceReclaimed: 7 },
  });
  expect(client.prune.mock.calls).toEqual([[{ namespace: "shop", all, only: [ID] }]]);
  expect(events.at(-1)).toEqual({
    namespace: "shop",
    type: "image",
    action: "prune",
    id: "",
    attributes: { reclaimed: "7" },
  });
});

test.each([
  [{}, { status: "exited" }],
  [{ label: ["b"] }, {}],
  [{ "label!": ["a"] }, {}],
  [{ until: ["5"] }, {}],
])("a prune with %j spares the image with %j", async (filters, situation) => {
  const { prune, client } = setUp(situation);
  expect((await prune(filters)).body).toEqual({ ImagesDeleted: null, SpaceReclaimed: 0 });
  expect(client.prune).not.toHaveBeenCalled();
});
