// What the lists of a moving volume's files do when a program fails or the move is canceled.
// Guards: data.
import { expect, test } from "vitest";
import { listVolume } from "../../../../src/agents/volumes/moves/listing.ts";
import { readManifest, writeManifest } from "../../../../src/agents/volumes/moves/manifest.ts";
import { volumeWithPrograms } from "../rig/fake-programs.ts";

async function list(dir: string, signal = new AbortController().signal): Promise<string[]> {
  const lines: string[] = [];
  for await (const line of listVolume(dir, true, signal)) lines.push(line);
  return lines;
}

const manifest = (dir: string, signal = new AbortController().signal) =>
  readManifest(writeManifest(dir, 0, signal));

test.each([
  ["find", 1],
  ["getfattr", 2],
])("a volume is not compared if %s exits with %i", async (program, code) => {
  const dir = volumeWithPrograms({ [program]: `exit ${code}` });
  await expect(list(dir)).rejects.toThrow(`${program} cannot read all files of the volume`);
});

test("a file system without attributes can be compared", async () => {
  const dir = volumeWithPrograms({ getfattr: "exit 1" });
  expect(await list(dir)).toEqual([expect.stringContaining("data: type d")]);
});

test("a file that vanishes does not fail the manifest", async () => {
  expect(await manifest(volumeWithPrograms({ find: "exit 1" }))).toMatchObject({ diskBytes: 0 });
});

test.each([
  ["listing", list],
  ["manifest", manifest],
])("a canceled %s fails with the reason", async (_, read) => {
  const signal = AbortSignal.abort(new Error("the move was canceled"));
  await expect(read(volumeWithPrograms(), signal)).rejects.toThrow("the move was canceled");
});
