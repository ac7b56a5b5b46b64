// Runs a script with a Node version that strips types (24 or newer): the current one if possible, otherwise a pinned
// version that npm installs into node_modules/.node24. Plain JavaScript, because the current Node may be old.
import { spawn, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import Module from "node:module";
import { constants } from "node:os";
import { join, resolve } from "node:path";

const MAJOR_MIN = 24;
const root = join(import.meta.dirname, "..");
const PINNED_VERSION = JSON.parse(readFileSync(join(root, "package.json"), "utf8")).config.node;

function pinnedNode() {
  const packageName = `node-${process.platform}-${process.arch}`;
  const prefix = join(root, "node_modules", ".node24");
  const binary = join(prefix, "node_modules", packageName, "bin", "node");
  if (existsSync(binary)) return binary;
  process.stderr.write(
    `Node ${process.versions.node} cannot run TypeScript; installing ${packageName}@${PINNED_VERSION} …\n`,
  );
  const install = [
    "install",
    "--no-save",
    "--silent",
    "--prefix",
    prefix,
    `${packageName}@${PINNED_VERSION}`,
  ];
  const done = spawnSync("npm", install, { stdio: ["ignore", "ignore", "inherit"], cwd: root });
  if (done.status !== 0 || !existsSync(binary)) {
    process.stderr.write(
      `Could not install Node ${PINNED_VERSION}. Install Node ${MAJOR_MIN} or newer and run this again.\n`,
    );
    process.exit(1);
  }
  return binary;
}

const strips = Number.parseInt(process.versions.node, 10) >= MAJOR_MIN;
const [, , first = ""] = process.argv;
if (strips && !first.startsWith("-")) {
  // Run the script in this process, so that it receives signals directly. `import` would leave `import.meta.main` false.
  process.argv.splice(1, 2, resolve(first));
  Module.runMain(process.argv[1]);
} else {
  runAsChild(strips ? process.execPath : pinnedNode());
}

/** Forwards signals to the child and exits with its exit code. */
function runAsChild(node) {
  const args = ["--disable-warning=ExperimentalWarning", ...process.argv.slice(2)];
  const child = spawn(node, args, { stdio: "inherit" });
  // The terminal already sends Ctrl-C to the whole process group, so just wait for the child.
  process.on("SIGINT", () => undefined);
  for (const signal of ["SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"])
    process.on(signal, () => child.kill(signal));
  child.on("exit", (code, signal) => process.exit(code ?? 128 + constants.signals[signal]));
}
