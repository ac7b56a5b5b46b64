// The web UI pages back to the oldest line that log rotation has retained, and no further, and searches the whole file.
import { afterEach, expect, it, vi } from "vitest";
import type { FileWindow } from "../../../web/src/task/file-window.ts";

interface Follower {
  loadEnd(): Promise<void>;
  loadPrevious(): Promise<void>;
  find(term: string, above: null, isActive: () => boolean): Promise<unknown>;
  getSnapshot(): { readonly window: FileWindow | null; readonly error: string | null };
}

// A static import would need the DOM's types.
const { FileFollower } = await vi.importActual<{
  FileFollower: new (agentId: string, path: string, isLive: boolean) => Follower;
}>("../../../web/src/task/file-follower.ts");

afterEach(() => vi.unstubAllGlobals());

function serve(file: Buffer) {
  const fetch = vi.fn(async (_url: unknown, { body }: { readonly body: string }) => {
    const { offset, length } = JSON.parse(body).read_file as { offset: number; length: number };
    const data = file.subarray(offset, offset + length).toString("base64");
    return Response.json({ read_file: { size: file.length, data } });
  });
  vi.stubGlobal("fetch", fetch);
  return fetch;
}

it("finds a line below an earlier match, and a last line without a newline", async () => {
  serve(Buffer.from(Array.from({ length: 300_001 }, (_, i) => i).join("\n")));
  const follower = new FileFollower("a", "/sandbox/numbers", false);
  await follower.loadEnd();
  for (const term of ["12345", "299999", "300000"])
    expect(await follower.find(term, null, () => true), term).not.toBeNull();
});

it("keeps the top of the window when it pages back through short lines", async () => {
  serve(Buffer.from(Array.from({ length: 100_000 }, (_, i) => `${i}\n`).join("")));
  const follower = new FileFollower("a", "/sandbox/numbers", false);
  const lines = () => follower.getSnapshot().window?.blocks.flatMap((block) => block.lines) ?? [];
  await follower.loadEnd();
  const [top] = lines();
  await follower.loadPrevious();
  expect(lines().indexOf(top ?? "")).toBeGreaterThan(0);
});

it("shows all retained lines and none of the hole before them", async () => {
  const lines = Array.from({ length: 1_000 }, (_, i) => `line ${i}`.padEnd(99, "."));
  const fetch = serve(Buffer.concat([Buffer.alloc(5_000_000), Buffer.from(`${lines.join("\n")}\n`)]));
  const follower = new FileFollower("a", "/sandbox/stdout", false);
  await follower.loadEnd();
  for (let page = 0; page < 3; page++) await follower.loadPrevious();
  expect(await follower.find("absent", null, () => true)).toBeNull();
  const { window, error } = follower.getSnapshot();
  expect(error).toBeNull();
  expect(window?.blocks.flatMap((block) => block.lines)).toEqual(lines);
  // The search only asks for the file's size.
  expect(fetch).toHaveBeenCalledTimes(4);
});
