// Installs Docker's clients and the reference dockerd into the tests' cache.

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { cached } from "../support/cache.ts";
import { unpackDebianPackages } from "../support/debian-packages.ts";
import { ensureBuildx, ensureDockerClients, ensureFromGo, ensurePrograms } from "../support/programs.ts";

const run = promisify(execFile);
const PYTHON_PACKAGES = ["docker==7.2.*", "testcontainers==4.15.*"];
const CWLTOOL = "cwltool==3.*";
const BUILDKIT = "github.com/moby/buildkit@v0.35.1";
const NODE_PACKAGES = ["dockerode@5.0", "testcontainers@10.28"];

export interface DockerPrograms {
  readonly docker: string;
  readonly compose: string;
  /** The files of Debian 13's package, which has API 1.45. Installing it would replace the machine's Docker. */
  readonly dockerdRoot: string;
  /** A Python with docker-py and Testcontainers. */
  readonly python: string;
  /** A directory with dockerode and Testcontainers. */
  readonly nodeModules: string;
}

export async function ensureDocker(): Promise<DockerPrograms> {
  await ensurePrograms([
    ...([
      "containerd",
      "runc",
      "busybox",
      "docker-registry",
      "curl",
      "buildah",
      "tini-static",
      "python3",
    ] as const),
    ...(["ip", "nft", "conntrack", "iptables", "/usr/lib/cni/bridge"] as const),
    ...(["nginx", "redis-server", "pg_ctlcluster"] as const),
  ]);
  const [[docker = "", compose = ""], dockerdRoot, python, node] = await Promise.all([
    ensureDockerClients(),
    cached("dockerd", ["trixie"], (to) => unpackDebianPackages(["docker.io"], to, "trixie")),
    cached("docker-python", PYTHON_PACKAGES, async (to) => {
      await run("/usr/bin/python3", ["-m", "venv", to]);
      await run(join(to, "bin/pip"), ["install", "--quiet", ...PYTHON_PACKAGES]);
    }),
    cached("docker-node", NODE_PACKAGES, (to) =>
      run("npm", ["install", "--ignore-scripts", "--no-audit", "--prefix", to, ...NODE_PACKAGES]),
    ),
  ]);
  return {
    docker,
    compose,
    dockerdRoot,
    python: join(python, "bin/python"),
    nodeModules: join(node, "node_modules"),
  };
}

/** @returns the path of cwltool */
export async function ensureCwltool(): Promise<string> {
  const directory = await cached("cwltool", [CWLTOOL], async (to) => {
    await run("/usr/bin/python3", ["-m", "venv", to]);
    await run(join(to, "bin/pip"), ["install", "--quiet", CWLTOOL]);
  });
  return join(directory, "bin/cwltool");
}

/**
 * Compiling BuildKit takes minutes. Tests use it through buildkit.ts, so that scripts/test-programs.ts compiles it beforehand.
 * @returns the directory of buildkitd and dockerfile-frontend, and the path of buildx
 */
export async function ensureBuildKit(): Promise<{ readonly directory: string; readonly buildx: string }> {
  const directory = await ensureFromGo("buildkit", BUILDKIT, [
    "./cmd/buildkitd",
    "./frontend/dockerfile/cmd/dockerfile-frontend",
  ]);
  return { directory, buildx: await ensureBuildx() };
}
