#!/usr/bin/env node
// Scaffolds a project with a scheduler, a simulation test and npm scripts.
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { packageNameOf } from "./names.mjs";

const USAGE =
  "Usage: create-tepui DIRECTORY\n\nCreates a Tepui scheduler project, with a test that runs in simulated clusters.";
/** In a Tepui checkout, `npm pack` writes the package tarballs two directories above this file. */
const CHECKOUT = existsSync(join(import.meta.dirname, "../sdk"))
  ? join(import.meta.dirname, "../..")
  : "/PATH/TO/TEPUI";

const words = process.argv.slice(2);
const [wanted] = words;
if (wanted === "--help" || wanted === "-h") console.log(USAGE);
else if (wanted === undefined || words.length > 1 || wanted.startsWith("-")) refuse(USAGE, 2);
else create(resolve(wanted));

function refuse(reason, code) {
  console.error(reason);
  process.exitCode = code;
}

function create(folder) {
  const problem = problemOf(folder);
  if (problem !== null) return refuse(`${folder}: ${problem}`, 1);
  cpSync(join(import.meta.dirname, "template"), folder, { recursive: true });
  // npm omits files named .gitignore from packages.
  renameSync(join(folder, "gitignore"), join(folder, ".gitignore"));
  writeFileSync(join(folder, "package.json"), `${JSON.stringify(packageOf(folder), null, 2)}\n`);
  console.log(nextSteps(folder));
}

/** Creates the directory if necessary. Returns the reason why it cannot hold a new project, or null. */
function problemOf(folder) {
  try {
    mkdirSync(folder, { recursive: true });
    const isEmpty = readdirSync(folder).every((name) => name === ".git");
    return isEmpty ? null : "the directory is not empty";
  } catch (error) {
    return error.code === "EEXIST" || error.code === "ENOTDIR" ? "not a directory" : error.message;
  }
}

/** Has no dependencies: the Tepui packages are in no registry, so the first `npm install` adds them by path. */
function packageOf(folder) {
  return {
    name: packageNameOf(basename(folder)),
    version: "0.1.0",
    private: true,
    type: "module",
    scripts: {
      start: "node main.js",
      test: "node --test",
      cluster: "tepui up --example none",
    },
  };
}

function nextSteps(folder) {
  const way = relative(process.cwd(), folder);
  return [
    "Project created. Next steps:",
    "",
    ...(way === "" ? [] : [`  cd ${quoted(way)}`]),
    `  npm install ${quoted(CHECKOUT)}/tepui-*.tgz    # build these with: npm pack . ./packages/sdk`,
    "  npm test           # runs in simulated clusters with injected faults",
    "  npm run cluster    # starts a local cluster; then, in another terminal:",
    "  npm start",
  ].join("\n");
}

function quoted(path) {
  return /^[\w./-]+$/.test(path) ? path : JSON.stringify(path);
}
