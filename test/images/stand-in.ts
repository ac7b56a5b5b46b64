// Builds a stand-in for a public image from this machine's programs, with only what the image's record lists.
import { execFile } from "node:child_process";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { writeImageArchive } from "../../src/host/containers/busybox-image.ts";
import { storeImage } from "../support/registry.ts";
import { PUBLIC_IMAGES, type PublicImage, type PublicImageName } from "./public-images.ts";

export interface StandIn {
  readonly image: PublicImageName;
  /** For a Dockerfile that starts from that image: the result's name, and the programs that it adds. */
  readonly derived?: { readonly name: string; readonly programs: readonly string[] };
  /** Each program's path on this machine, or its shell script, by file name. The others come from busybox or the PATH. */
  readonly programs: Readonly<Record<string, string>>;
  /** Shell commands that add data to the current directory. `libraries FILE…` copies the libraries that the files need. */
  readonly build?: string;
}

const PATH = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/** A program keeps its path, because some find their data from there. The loader needs its cache for other directories. */
const PRELUDE = `set -e
PATH=$PATH:/usr/sbin
libraries() { for file in $(ldd "$@" 2> /dev/null | grep -o '/[^ ]* (0x' | cut -d' ' -f1 | sort -u); do cp --parents --dereference $file .; done; }
provide() { mkdir -p ".$(dirname $1)"; cp --parents --dereference $2 .; libraries $2; [ $1 = $2 ] || ln -s $2 .$1; }
mkdir -p etc usr/bin; mkdir -m 1777 tmp; ln -s usr/bin bin
cp /etc/ld.so.cache etc/`;

const isScript = (source: string) => source.startsWith("#!");
const pathOf = (program: string) => (program.startsWith("/") ? program : `/usr/local/bin/${program}`);

/** The name in a registry that mirrors all others, such as `library/redis` and `8.12`. */
export function mirroredName(reference: string): { readonly name: string; readonly tag: string } {
  const [full = "", tag = ""] = reference.split(":");
  const path = full.includes("/") ? full.replace(/^[^/]*\.[^/]*\//, "") : `library/${full}`;
  return { name: path, tag };
}

/** Adds the images to the storage of the registry in `directory`. */
export async function storeStandIns(directory: string, standIns: readonly StandIn[]): Promise<void> {
  for (const standIn of standIns) {
    const { config }: PublicImage = PUBLIC_IMAGES[standIn.image];
    const script = buildScript(standIn);
    await storeImage(directory, {
      ...mirroredName(standIn.derived?.name ?? standIn.image),
      inputs: [script, standIn.programs, config],
      async build(archive) {
        const Env = [`PATH=${PATH.join(":")}`, ...((config.Env as readonly string[]) ?? [])];
        const layer = await buildLayer(standIn, script, archive);
        await writeImageArchive(archive, [layer], { Cmd: [], ...config, Env });
      },
    });
  }
}

function programsOf({ image, derived }: StandIn): readonly string[] {
  return [...PUBLIC_IMAGES[image].programs, ...(derived?.programs ?? [])];
}

function buildScript(standIn: StandIn): string {
  const { hasBusybox, users = {} }: PublicImage = PUBLIC_IMAGES[standIn.image];
  const accounts = Object.entries({ root: 0, nobody: 65_534, ...users }).map(
    ([name, id]) => `echo ${name}:x:${id}:${id}::/:/bin/sh >> etc/passwd; echo ${name}:x:${id}: >> etc/group`,
  );
  const copies = programsOf(standIn).flatMap((program) => {
    // The shell of a static busybox runs all its applets, also those that the record omits.
    const fallback = hasBusybox && program !== "sh" ? "busybox" : program;
    const source = standIn.programs[basename(program)] ?? `$(type -P ${fallback})`;
    return isScript(source) ? [] : `provide ${pathOf(program)} ${source}`;
  });
  const allowed = [...programsOf(standIn).map((each) => basename(each)), ...(hasBusybox ? ["busybox"] : [])];
  const check = `for file in ${PATH.map((each) => `.${each}/*`).join(" ")}; do case \${file##*/} in '*'|${allowed.join("|")}) ;;
    *) echo "the record of ${standIn.image} does not list $file" >&2; exit 1 ;; esac; done`;
  return [PRELUDE, ...accounts, ...copies, standIn.build ?? "", check].join("\n");
}

async function buildLayer(standIn: StandIn, script: string, archive: string): Promise<Buffer> {
  const root = `${archive}.root`;
  await mkdir(root);
  for (const program of programsOf(standIn)) {
    const source = standIn.programs[basename(program)] ?? "";
    if (!isScript(source)) continue;
    await mkdir(join(root, dirname(pathOf(program))), { recursive: true });
    await writeFile(join(root, pathOf(program)), `${source}\n`, { mode: 0o755 });
  }
  const pack = `tar --create --numeric-owner --file '${archive}' .`;
  await promisify(execFile)("bash", ["-c", `${script}\n${pack}`], { cwd: root });
  await rm(root, { recursive: true });
  return await readFile(archive);
}
