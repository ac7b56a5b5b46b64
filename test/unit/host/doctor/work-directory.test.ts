import { chmod, mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { checkWorkDirectory } from "../../../../src/host/doctor/work-directory.ts";
import { lockDir } from "../../../../src/host/lock/dir-lock.ts";

test.skipIf(process.getuid?.() !== 0)(
  "names a closed parent, but none that a master created under the umask 077",
  async () => {
    const dir = await mkdtemp("/tmp/tepui-work-");
    onTestFinished(() => rm(dir, { recursive: true }));
    const umask = process.umask(0o077);
    onTestFinished(() => void process.umask(umask));
    await (await lockDir(join(dir, "tepui/master"))).release();
    const work = join(dir, "tepui/agent");
    await mkdir(work);
    await chmod(work, 0o755);
    expect(await checkWorkDirectory(work)).toMatchObject([{ commands: [`sudo chmod go+x '${dir}'`] }]);
    await chmod(dir, 0o711);
    expect(await checkWorkDirectory(work)).toEqual([]);
  },
);
