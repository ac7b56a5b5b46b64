// `npm run package`: builds a .deb and a tarball that contain Tepui and its Node, and their checksums.
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { Command, Option } from "commander";
import { buildDeb, buildTarball } from "./archives.ts";
import { ARCHITECTURES, type Architecture } from "./node-binary.ts";
import { MANIFEST, ROOT, run } from "./project.ts";
import { stageFiles } from "./stage.ts";

const flags = new Command("npm run package --")
  .addOption(
    new Option("--arch <name>", "CPU architecture of the target machines")
      .choices(Object.keys(ARCHITECTURES))
      .default(process.arch === "arm64" ? "arm64" : "amd64"),
  )
  .option("--out <dir>", "output directory", join(ROOT, "release"))
  .option("--skip-java", "do not build the Java drivers, which need Maven and a JDK")
  .parse()
  .opts<{ arch: Architecture; out: string; skipJava?: boolean }>();

function checksumLine(file: string): string {
  return `${createHash("sha256").update(readFileSync(file)).digest("hex")}  ${basename(file)}\n`;
}

// Every user must be able to read the installed files.
process.umask(0o022);
const out = resolve(flags.out);
const work = mkdtempSync(join(tmpdir(), "tepui-package-"));
try {
  if (flags.skipJava !== true) run("npm", ["run", "build:java", "--", "-DskipTests"]);
  const tree = join(work, `tepui-${MANIFEST.version}`);
  stageFiles(tree, flags.arch, work);
  mkdirSync(out, { recursive: true });
  const files = [buildTarball(tree, flags.arch, out), buildDeb(tree, flags.arch, out)];
  writeFileSync(join(out, "SHA256SUMS"), files.map(checksumLine).join(""));
  process.stdout.write(`${files.join("\n")}\n`);
} catch (error) {
  process.stderr.write(`Cannot build the packages: ${(error as Error).message}\n`);
  process.exitCode = 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}
