// Build steps shared by all packages: bundling, type declarations, and the licenses of bundled dependencies. Plain
// JavaScript, because an install from a git URL builds with any Node version.
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { rolldown } from "rolldown";

const root = join(import.meta.dirname, "..");
export const source = join(root, "src");

/** Chunks are at the same depth in dist as the modules in src, so that relative paths stay valid. */
const CHUNKS = "chunks/[name]-[hash].js";
const DIST_PLACEHOLDER = "tepui-dist:";

const CLI = join(source, "cli/main.ts");
/** The modules whose dynamic imports are commands. */
const COMMAND_LOADERS = [CLI, join(source, "cli/commands/registry.ts")];

/**
 * `new URL("./worker.ts", import.meta.url)` refers to a separate entry point, which must remain its own file. The
 * referring code ends up in a chunk or in another worker's file, so the URL is rewritten relative to that file.
 * @param found receives the entry points
 */
function findWorkers(found) {
  return {
    name: "workers",
    transform: {
      filter: { code: /new URL\(\s*"\.[^"]*\.ts",\s*import\.meta\.url\s*,?\s*\)/ },
      handler(code, id) {
        return code.replace(/new URL\(\s*"(\.[^"]*)\.ts",\s*import\.meta\.url\s*,?\s*\)/g, (_, path) => {
          const name = relative(source, join(dirname(id), path));
          found.add(name);
          return `new URL("${DIST_PLACEHOLDER}${name}.js", import.meta.url)`;
        });
      },
    },
    renderChunk: (code, { fileName }) =>
      code.replaceAll(DIST_PLACEHOLDER, "../".repeat(fileName.split("/").length - 1)),
  };
}

const SCRIPT_READ = /readFileSync\(\s*new URL\("(\.[^"]*\.(?:sh|pl))", import\.meta\.url\),\s*"utf8",?\s*\)/;

/** Replaces the read of a shell or Perl script with its text, so that a daemon keeps its own version during an upgrade. */
const inlineScripts = {
  name: "scripts",
  transform: {
    filter: { code: SCRIPT_READ },
    handler: (code, id) =>
      code.replace(new RegExp(SCRIPT_READ, "g"), (_, path) =>
        JSON.stringify(readFileSync(join(dirname(id), path), "utf8")),
      ),
  },
};

/** Leaves all other commands out of a command's bundle. */
function onlyCommand(module) {
  const needed = ["./program.ts", `./${module}.ts`];
  return {
    name: "only-command",
    resolveDynamicImport: (path, importer) =>
      COMMAND_LOADERS.includes(importer) && !needed.includes(path) ? false : null,
  };
}

/**
 * Node needs about a millisecond to load a file, and entry points that share code are split into a hundred chunks. So
 * each large command and each worker is bundled separately.
 * @param libraries entry points, without file extension
 * @param commands the modules of the commands that get their own copy of the CLI, by name; if omitted, the CLI is not bundled
 * @returns the paths of all bundled modules
 */
export async function bundle(libraries, dist, commands) {
  const workers = new Set();
  const inputOf = (names) => Object.fromEntries(names.map((name) => [name, join(source, `${name}.ts`)]));
  const cli = commands === undefined ? {} : { "cli/commands": CLI };
  const modules = await Promise.all([
    write({ ...cli, ...inputOf(libraries) }, dist, [findWorkers(workers)]),
    ...Object.entries(commands ?? {}).map(([name, module]) =>
      write({ [`cli/${name}`]: CLI }, dist, [findWorkers(workers), onlyCommand(module)]),
    ),
  ]);
  for (const name of workers) modules.push(await write(inputOf([name]), dist, [findWorkers(workers)]));
  if (commands !== undefined) writeFileSync(join(dist, "cli/main.js"), dispatcher(commands));
  return modules.flat();
}

/** With a subcommand, as in `tepui agent ls`, a daemon's name means a group, which the daemon's bundle lacks. */
function dispatcher(commands) {
  const names = Object.keys(commands);
  const daemons = names.filter((name) => commands[name].startsWith("daemons/"));
  return `const [, , name, next = "-"] = process.argv;
const isGroup = ${JSON.stringify(daemons)}.includes(name) && !next.startsWith("-");
await import("./" + (${JSON.stringify(names)}.includes(name) && !isGroup ? name : "commands") + ".js");
`;
}

async function write(input, dist, plugins) {
  // A module that one command loads on demand may be a static import of another one.
  const checks = { ineffectiveDynamicImport: false };
  const bundler = await rolldown({
    cwd: root,
    input,
    platform: "node",
    plugins: [inlineScripts, ...plugins],
    checks,
  });
  const { output } = await bundler.write({
    dir: dist,
    format: "esm",
    entryFileNames: "[name].js",
    chunkFileNames: CHUNKS,
    // V8 keeps the source text, and needs two bytes per character for a file with one character beyond Latin-1.
    charset: "ascii",
    // Names are preserved for stack traces.
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: true } },
  });
  await bundler.close();
  return output.flatMap((chunk) => Object.keys(chunk.modules ?? {}));
}

/** Redistributing a dependency requires including its license. @param modules paths of all bundled modules */
export function writeLicenses(modules, dist) {
  const inPackage = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;
  const packages = new Set(modules.flatMap((path) => path.replace("\0", "").match(inPackage) ?? []));
  const texts = [...packages].sort().map((dir) => {
    const { name, version, license } = JSON.parse(readFileSync(join(dir, "package.json"), "utf8"));
    const files = readdirSync(dir).filter((file) => /^(licen[cs]e|notice|copying)/i.test(file));
    return [`${name} ${version} (${license})`, ...files.map((file) => readFileSync(join(dir, file), "utf8"))];
  });
  writeFileSync(join(dist, "LICENCES.txt"), `${texts.flat().join("\n\n")}\n`);
}

/** @param libraries the importable modules, without file extension */
export function writeTypes(libraries, dist) {
  const compiler = join(root, "node_modules", "typescript-7", "bin", "tsc");
  const args = [compiler, "-p", join(root, "tsconfig.build.json"), "--outDir", dist];
  const { status } = spawnSync(process.execPath, args, { stdio: "inherit" });
  if (status !== 0) process.exit(1);
  pruneTypes(
    libraries.map((name) => join(dist, `${name}.d.ts`)),
    dist,
  );
}

/**
 * The compiler emits a declaration file for every source file. Removes those that the libraries' types do not
 * reference.
 */
function pruneTypes(files, dist) {
  const reachable = new Set(files);
  for (const file of reachable) {
    const text = readFileSync(file, "utf8");
    for (const [, path] of text.matchAll(/(?:from |import\()"(\.[^"]*)\.[tj]s"/g))
      reachable.add(`${join(dirname(file), path)}.d.ts`);
  }
  for (const file of readdirSync(dist, { recursive: true })) {
    const path = join(dist, file);
    if (file.endsWith(".d.ts") && !reachable.has(path)) rmSync(path);
  }
}
