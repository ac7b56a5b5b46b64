// The files that make a builder run one build. They need only a shell, tar and buildah.
import { readFileSync } from "node:fs";
import type { BuildOptions } from "./options.ts";

/** A volume, because overlayfs cannot keep layers on the container's own overlayfs. */
export const BUILD_DIRECTORY = "/build";
export const CONTEXT_DIRECTORY = `${BUILD_DIRECTORY}/context`;
/** Has one directory per base image, with the contents of its archive. */
export const BASES_DIRECTORY = `${BUILD_DIRECTORY}/bases`;
export const SCRIPT_PATH = `${BUILD_DIRECTORY}/build.sh`;
export const RESULT_PATH = `${BUILD_DIRECTORY}/image.tar`;

/** Replaces the configuration of buildah's image, which needs /dev/fuse. */
const STORAGE_CONF = `[storage]
driver = "overlay"
graphroot = "${BUILD_DIRECTORY}/storage/graph"
runroot = "${BUILD_DIRECTORY}/storage/run"
`;

/**
 * Linux before 5.11 cannot mount overlayfs in a user namespace. buildah would then choose fuse-overlayfs, which cannot
 * work here, so the script removes that program and selects the driver vfs, which copies files.
 */
const PREPARATION = `BUILD_DIRECTORY=${BUILD_DIRECTORY}
${readFileSync(new URL("./prepare.sh", import.meta.url), "utf8")}`;

/** @returns the files by their paths in BUILD_DIRECTORY */
export function builderFiles(
  dockerfile: string,
  options: BuildOptions,
  { hasIgnoreFile, omitsHistory }: { readonly hasIgnoreFile: boolean; readonly omitsHistory: boolean },
): Readonly<Record<string, string>> {
  // The OCI format has no HEALTHCHECK, SHELL or ONBUILD.
  const build = [
    ...["buildah", "build", "--format=docker", "--pull-never", "--identity-label=false", "--iidfile=id"],
    // Docker does not read .containerignore, which buildah would prefer.
    `--ignorefile=${hasIgnoreFile ? `${CONTEXT_DIRECTORY}/.dockerignore` : "/dev/null"}`,
    ...[...options.buildArgs].map(([name, value]) => `--build-arg=${name}=${value}`),
    ...[...options.labels].map(([name, value]) => `--label=${name}=${value}`),
    `--omit-history=${omitsHistory}`,
    ...(options.platform === undefined ? [] : [`--platform=${options.platform}`]),
    `--file=${BUILD_DIRECTORY}/Dockerfile`,
  ];
  const save = `buildah push --quiet "$(cut -d: -f2 id)" docker-archive:${RESULT_PATH}`;
  // buildah would set this limit to 1024, whatever the container's is.
  const command = `${build.map(quote).join(" ")} --ulimit=nofile=$(ulimit -Sn):$(ulimit -Hn) ${CONTEXT_DIRECTORY}`;
  const script = [PREPARATION, command, save, ""].join("\n");
  return { Dockerfile: dockerfile, "storage.conf": STORAGE_CONF, "build.sh": script };
}

function quote(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
