// The passes of a move, with the real rsync.
// Guards: data and access.
import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { setUp } from "./transfers.ts";

/** Files that are younger than this are compared in every pass. */
const SETTLE_MS = 1_300;

test("owners, modes, links, extended attributes, odd names and holes survive", async () => {
  const { sh, pass, expectEqual } = await setUp(String.raw`
    echo a > file; chown 999:70000 . file; chmod 4750 file; chmod 2700 .; ln file hard; ln -s /etc/passwd soft
    setfattr -n user.note -v kept file; setfattr -n trusted.note -v kept file; mkfifo pipe; mkdir -m 0 closed
    echo b > "$(printf 'not utf-8 \377')"; truncate -s 64M sparse; echo end >> sparse`);
  await pass(false);
  await pass(true);
  await expectEqual();
  expect(Number.parseInt(await sh("target/data", "du -k sparse"), 10)).toBeLessThan(100);
});

test("the final pass sends only the changed blocks, and finds changes that keep a file's size and time", async () => {
  const { sh, pass, expectEqual } = await setUp(`
    head -c 32M /dev/urandom > large; mkdir one two; echo 1 > one/f; echo 2 > two/f; echo 3 > edited; echo 4 > gone
    echo 5 > linked; ln linked split; touch -d @1000 one/f two/f edited; mkdir dir; echo 6 > dir/f`);
  await sleep(SETTLE_MS);
  expect(await pass(false)).toBeGreaterThan(32 * 2 ** 20);
  await sh(
    "source/data",
    `for i in 10 900 3000; do dd if=/dev/urandom of=large bs=8k seek=$i count=1 conv=notrunc status=none; done
    mv one swap; mv two one; mv swap two; echo 7 > edited; touch -d @1000 edited
    rm -r gone split dir; echo 8 > split; ln -s one dir`,
  );
  expect(await pass(true)).toBeLessThan(2 ** 20);
  await expectEqual();
});

test("large files that grew, shrank, were swapped or became links are equal after the final pass", async () => {
  const { sh, pass, expectEqual } = await setUp(String.raw`
    for f in grown shrunk one two linked holed "$(printf 'odd \377&+')" dir/f; do
      mkdir -p dir; head -c 5000000 /dev/urandom > "$f"; done
    chmod 4750 grown; ln linked split; touch -d @1000 one two; mkdir ../../outside; cp dir/f ../../outside`);
  await pass(false);
  // An earlier pass has made a link of this directory, and the source then has a directory again.
  await sh("target/data", "rm -r dir; ln -s ../../outside dir; cp ../../outside/f ../../before");
  await sh(
    "source/data",
    `for f in grown odd* dir/f; do head -c 70001 /dev/urandom >> "$f"; done; truncate -s 4500001 shrunk
    mv one swap; mv two one; mv swap two; rm split; cp grown split; fallocate -p -l 4M holed`,
  );
  await pass(true);
  await expectEqual();
  await sh(".", "cmp before outside/f");
  expect(Number.parseInt(await sh("target/data", "du -k holed"), 10)).toBeLessThan(1_000);
});

test("the final pass reads a large file only on the source, and no pass leaves one in use to rsync", async () => {
  const { sh, pass, expectEqual } = await setUp("head -c 64M /dev/urandom > 'large [*]'");
  await pass(false);
  // The counter includes the child processes that have exited.
  const counter = async () => Number(/rchar: (\d+)/.exec(await readFile("/proc/self/io", "utf8"))?.[1]);
  const megabytesRead = async (work: () => Promise<unknown>) => {
    const before = await counter();
    await work();
    return ((await counter()) - before) / 2 ** 20;
  };
  const write = (script: string) => sh("source/data", `exec 3>>'large [*]'; ${script}`);
  await write("echo >&3");
  const writer = write("while [ ! -e ../done ]; do echo >&3; sleep 0.01; done");
  // The source reads the file, and the target reads its copy for the next pass.
  const live = await megabytesRead(() => pass(false)).finally(() => sh("source", "touch done"));
  await writer;
  expect(live).toBeLessThan(2.5 * 64);
  await write("echo >&3");
  expect(await megabytesRead(() => pass(true))).toBeLessThan(1.5 * 64);
  await expectEqual();
});

test("a revoked ticket ends the pass and admits no other, and the next pass completes the copy", async () => {
  const { pass, share, expectEqual } = await setUp("head -c 64M /dev/urandom > large");
  const revoked = share();
  await expect(pass(true, revoked, revoked.revoke)).rejects.toThrow();
  await expect(pass(true, revoked)).rejects.toThrow("needs the ticket");
  await pass(true);
  await expectEqual();
});

test("a source whose data is missing does not empty the copy", async () => {
  const { sh, pass } = await setUp("echo a > file");
  await pass(false);
  await sh("source", "rm -r data");
  await expect(pass(true)).rejects.toThrow("data is missing");
  expect(await sh("target/data", "cat file")).toBe("a\n");
});
