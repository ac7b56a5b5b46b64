// How an agent follows the leader's plan for its images, and fetches them.

import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { ClusterImages } from "../../../../src/agents/images/cluster-images.ts";
import type { LocalImages } from "../../../../src/agents/images/local-images.ts";
import { UploadStore } from "../../../../src/agents/images/upload-store.ts";
import type { ImageReport, ImagesPlanFrame } from "../../../../src/contract/images/frames.ts";
import { IMAGE_TICKET_MS } from "../../../../src/contract/images/limits.ts";
import { sign } from "../../../../src/contract/images/tickets.ts";
import { UPLOAD_CACHE_MS } from "../../../../src/contract/uploads/limits.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { ManualClock } from "../../api/support/manual-clock.ts";
import { newImage } from "../../state/support/images.ts";

const { digest } = newImage(1);

async function start(held: readonly string[] = [], uploads?: UploadStore) {
  const clock = new ManualClock();
  const [asked, removed, reports]: [string[], string[], ImageReport[]] = [[], [], []];
  const images = new ClusterImages({
    clock,
    logger: silentLogger,
    ...(uploads && { uploads }),
    async *readFromPeer({ agent }) {
      asked.push(agent);
      if (agent === "down") throw new Error("connection refused");
      yield new Uint8Array();
    },
  });
  const local: Pick<LocalImages, "list" | "remove" | "copy"> = {
    list: async () => held,
    remove: async (digests) => void removed.push(digests.join()),
    copy: async (_digest, _isPrivate, open) => void (await open(digest)[Symbol.asyncIterator]().next()),
  };
  await images.start(local as LocalImages);
  images.connect("a1", (report) => reports.push(report));
  const plan = (lists: Partial<ImagesPlanFrame>) =>
    images.receive({ kind: "images-plan", kept: [], cached: [], dropped: [], copied: [], ...lists });
  const offer = (...agents: string[]) =>
    images.receive({
      kind: "image-sources",
      digest,
      isPrivate: true,
      sources: agents.map((agent) => ({ agent, ticket: "" })),
    });
  return { clock, images, asked, removed, reports, plan, offer };
}

const settle = () => new Promise((resolve) => setImmediate(resolve));

test("a fetch falls back to the next holder, and reports the image", async () => {
  const { images, asked, reports, offer } = await start();
  const fetched = images.fetch(digest, true);
  offer("down", "up", "spare");
  await fetched;
  expect(asked).toEqual(["down", "up"]);
  expect(reports.at(-1)).toMatchObject({ kind: "images-held", digests: [digest] });
});

test("a copy that no holder can supply is reported as failed", async () => {
  const { reports, plan, offer } = await start();
  plan({ copied: [digest] });
  offer("down");
  await settle();
  expect(reports.at(-1)).toMatchObject({ digests: [], failed: digest });
});

test("garbage collection may take an image only after the leader has called it a cache", async () => {
  const { images, plan } = await start([digest]);
  expect(images.isKept(digest)).toBe(true);
  plan({ cached: [digest] });
  expect(images.isKept(digest)).toBe(false);
  plan({ kept: [digest] });
  expect(images.isKept(digest)).toBe(true);
});

test("an image that is never registered is deleted when its receipt has expired", async () => {
  const { clock, images, removed, plan } = await start();
  await images.reserve(digest);
  images.confirm({ owner: "", images: [newImage(1)] });
  plan({ dropped: [digest] });
  clock.advance(IMAGE_TICKET_MS);
  await settle();
  expect(removed).toEqual([]);
  clock.advance(IMAGE_TICKET_MS);
  await settle();
  expect(removed).toEqual([digest]);
});

test("only a current ticket for this agent is accepted", async () => {
  const { clock, images, reports } = await start();
  const { key } = reports[0] as { key: string };
  const content = { action: "fetch", digest };
  const ticket = sign("ticket", content, key, clock.wallMs());
  expect(images.verifyTicket(ticket)).toEqual(content);
  const invalid = [
    sign("ticket", content, "other", clock.wallMs()),
    sign("receipt", content, key, clock.wallMs()),
    `A${ticket}`,
    "",
  ];
  expect(invalid.map((each) => images.verifyTicket(each)).filter(Boolean)).toEqual([]);
  clock.advance(IMAGE_TICKET_MS + 1);
  expect(images.verifyTicket(ticket)).toBeUndefined();
});

test("an agent deletes the uploads that are dropped or spare, and refuses a damaged copy", async () => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-uploads-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const store = new UploadStore(join(directory, "kept"), join(directory, "new"));
  const archive = (text: string) => Readable.from([Buffer.from(text)]);
  const add = async (text: string) => [(await store.add(archive(text), async () => undefined)).digest];
  const [kept, cached, dropped] = [await add("kept"), await add("cached"), await add("dropped")];
  await expect(store.copy(digest, archive("other"))).rejects.toThrow("damaged");
  const { clock, plan, removed } = await start([], store);
  plan({ kept, cached, dropped });
  clock.advance(UPLOAD_CACHE_MS);
  await expect.poll(() => readdir(join(directory, "kept")), { timeout: 10_000 }).toEqual(kept);
  expect(removed).toEqual([]);
});
