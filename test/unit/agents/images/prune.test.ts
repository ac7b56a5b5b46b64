// Which images an agent removes from containerd.
import { expect, test } from "vitest";
import { deleteImage } from "../../../../src/agents/runtimes/containerd/client/methods.ts";
import { privateName } from "../../../../src/agents/runtimes/containerd/images/private-names.ts";
import { pruneImages } from "../../../../src/agents/runtimes/containerd/images/prune.ts";

test("keeps the images that are excluded, used or needed, and waits only for the last deletion", async () => {
  const nginx = "docker.io/library/nginx:latest";
  const names = [
    "old",
    nginx,
    privateName("shop", nginx),
    privateName("shop", "used"),
    "needed",
    "older",
    "oldest",
  ];
  const [deletions, listings]: [object[], object[]] = [[], []];
  const connection = {
    async call(method: unknown, request: object) {
      (method === deleteImage ? deletions : listings).push(request);
      return { images: names.map((name) => ({ name })) };
    },
    async *readStream(_: unknown, request: object) {
      listings.push(request);
      yield* [{}, { container: { image: privateName("shop", "used") } }];
    },
  } as never;
  const isNeeded = (name: string) => name === "needed";
  const removed = await pruneImages({ connection, excluded: ["nginx", "/images/app.tar"], isNeeded });
  expect(removed).toEqual(["old", "older", "oldest"]);
  expect(deletions).toEqual(removed.map((name) => ({ name, sync: name === "oldest" })));
  expect(listings).toEqual([{ filters: [] }, { filters: [] }]);
});

test("for room, removes the least recently used images until it suffices", async () => {
  const images = ["2", "3", "1"].map((name) => ({ name }));
  const connection = { call: async () => ({ images }), readStream: () => [] } as never;
  let missing = 2;
  const options = { connection, excluded: [], isNeeded: () => false, unusedMs: Number };
  expect(await pruneImages({ ...options, needsRoom: async () => --missing > 0 })).toEqual(["3", "2"]);
});
