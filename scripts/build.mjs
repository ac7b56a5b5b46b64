// `npm run build [DIR]`: builds dist/ as it is published: the CLI and the libraries, bundled into a few files for a
// fast start, with types and data files. With DIR, it builds there, without types. Plain JavaScript,
// because an install from a git URL builds with any Node version.
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { buildUi } from "./build-ui.mjs";
import { bundle, source, writeLicenses, writeTypes } from "./bundling.mjs";

const root = join(import.meta.dirname, "..");
const published = join(root, "dist");
const dist = resolve(process.argv[2] ?? published);

/** The package's importable modules. */
const LIBRARIES = [
  "frameworks/sdk/index",
  "frameworks/sdk/agent/index",
  "host/framework/index",
  "testkit/index",
];
/** The commands that get a bundle of their own, with their modules in src/cli/commands. Each would load over a hundred chunks. */
const SEPARATE_COMMANDS = {
  master: "daemons/master",
  agent: "daemons/agent",
  services: "daemons/services",
  run: "task/run",
  apply: "app/apply",
  service: "service/service",
  job: "job/job",
  why: "explain/why",
  namespace: "namespace/namespace",
};

/** Copies the Java drivers if they have been built. */
function copyJavaDrivers() {
  const target = join(root, "clients", "java", "target");
  const jars = existsSync(target)
    ? readdirSync(target).filter((name) => /^tepui-mesos-.*\.jar$/.test(name))
    : [];
  for (const jar of jars) cpSync(join(target, jar), join(dist, "java", jar));
  if (jars.length === 0) console.error("skipping the Java drivers; build them with npm run build:java");
}

/** Empty if unknown. For an install from a git URL, npm may unpack the sources without their repository. */
function commit() {
  if (!existsSync(join(root, ".git")))
    return /#([0-9a-f]{40})$/.exec(process.env.npm_package_resolved ?? "")?.[1] ?? "";
  const { status, stdout } = spawnSync("git", ["-C", root, "rev-parse", "HEAD"], { encoding: "utf8" });
  return status === 0 ? stdout : "";
}

rmSync(dist, { recursive: true, force: true });
if (dist === published) writeTypes(LIBRARIES, dist);
const modules = await bundle(LIBRARIES, dist, SEPARATE_COMMANDS);
writeLicenses(modules, dist);
writeFileSync(join(dist, "COMMIT"), commit());
copyJavaDrivers();
cpSync(join(source, "contract", "proto"), join(dist, "contract", "proto"), { recursive: true });
await buildUi(join(dist, "ui"));
