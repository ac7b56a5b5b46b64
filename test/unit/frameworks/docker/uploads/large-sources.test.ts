// A source may exceed the limits of one upload. The mock has its own file, because mutation testing skips such files.
// Guards: data.
import { expect, onTestFinished, test, vi } from "vitest";
import { SOURCE_LIMITS, scan } from "../../../../../src/cli/commands/docker/proxy/copies/scan.ts";
import { startSite } from "./desk.ts";

vi.mock("../../../../../src/contract/uploads/limits.ts", async (original) => ({
  ...(await original<object>()),
  UPLOAD_ENTRIES_MAX: 40,
}));

test("a source that exceeds one upload arrives in several, also as a replacement", async () => {
  const { ann, cluster, exec, close } = await startSite();
  onTestFinished(close);
  async function run(script: string): Promise<void> {
    const container = await ann.run(["out:/out"], null, { AttachStdout: true });
    exec(container, "/out", script);
    expect(await ann.call("POST", `/containers/${container.Id}/wait`)).toEqual({ StatusCode: 0 });
  }
  cluster.onWait = (id) => cluster.remove(id);
  await run("mkdir a; cd a; seq 130 | xargs touch");
  cluster.onWait = (id) => cluster.stop(id);
  await run("test $(ls a | wc -l) = 130");
  await ann.upload("out");
  await run("test $(ls a | wc -l) = 130");
  const scanWith = (limits: object) =>
    scan(ann.directory, "files", () => false, { ...SOURCE_LIMITS, ...limits });
  await expect(scanWith({ entries: 9 })).rejects.toThrow("SOURCE_ENTRIES_MAX");
  await expect(scanWith({ bytes: -1 })).rejects.toThrow("SOURCE_BYTES_MAX");
});
