// Unpacks Debian packages into a private directory, for tests that need another build of an installed program.
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);

/**
 * Installs nothing and ignores dependencies. Returns the file names of the packages, which include their versions.
 * @param suite a Debian release such as "forky". Default: this machine's package sources.
 */
export async function unpackDebianPackages(
  packages: readonly string[],
  root: string,
  suite?: string,
): Promise<readonly string[]> {
  const cwd = await mkdtemp(join(tmpdir(), "tepui-debs-"));
  try {
    const options = suite === undefined ? [] : await privateSources(cwd, suite);
    const aptGet = (...args: readonly string[]) => run("apt-get", [...options, ...args], { cwd });
    // The package lists may be missing or out of date.
    await aptGet("download", ...packages).catch(async () => {
      await aptGet("update");
      await aptGet("download", ...packages);
    });
    const files = (await readdir(cwd)).filter((name) => name.endsWith(".deb"));
    await mkdir(root, { recursive: true });
    for (const file of files) await run("dpkg-deb", ["--extract", file, root], { cwd });
    return files;
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}

/** Returns apt options that use only `suite`, and keep its package lists in `dir`. */
async function privateSources(dir: string, suite: string): Promise<readonly string[]> {
  const keyring = "/usr/share/keyrings/debian-archive-keyring.gpg";
  await mkdir(join(dir, "lists", "partial"), { recursive: true });
  await writeFile(
    join(dir, "sources.list"),
    `deb [signed-by=${keyring}] http://deb.debian.org/debian ${suite} main\n`,
  );
  return [
    `Dir::Etc::SourceList=${dir}/sources.list`,
    "Dir::Etc::SourceParts=-",
    `Dir::State::Lists=${dir}/lists`,
    "Dir::State::status=/dev/null",
    `Dir::Cache=${dir}`,
    "Acquire::Languages=none",
  ].flatMap((option) => ["-o", option]);
}
