// Finds the images that a Dockerfile uses, and replaces their names with ids. buildah gets exactly these images
// from the cluster, and never contacts a registry.

import { invalid } from "../http/errors.ts";
import { ARCHITECTURE } from "../system/architecture.ts";
import { type Dockerfile, type Instruction, parseError } from "./dockerfile.ts";
import { expandWords, splitAssignment, type Variables } from "./words.ts";

/** The leading flags of an instruction. */
const FLAGS = /^(?:--\S+\s+)*/;
/** `--from=NAME`, or the field `from=NAME` of `--mount`. */
const SOURCE = /(?<=(?:--|--mount=|,)from=)[^\s,]+/g;

/** They need no ARG before the first stage. */
const PLATFORM_ARGUMENTS = ["BUILD", "TARGET"].flatMap((side) =>
  [`PLATFORM=linux/${ARCHITECTURE}`, "OS=linux", `ARCH=${ARCHITECTURE}`, "VARIANT="].map(
    (rest) => side + rest,
  ),
);

/** Removes the stages after the target. Throws 400 if there is no such stage. */
export function upToTarget(dockerfile: Dockerfile, target: string | undefined): Dockerfile {
  const { instructions } = dockerfile;
  if (!instructions.some(({ name }) => name === "FROM"))
    throw invalid("the Dockerfile has no FROM instruction");
  if (target === undefined) return dockerfile;
  const start = instructions.findIndex((each) => stageNameOf(each) === target.toLowerCase());
  if (start < 0) throw invalid(`target stage "${target}" could not be found`);
  const end = instructions.findIndex(({ name }, at) => at > start && name === "FROM");
  return end < 0 ? dockerfile : { ...dockerfile, instructions: instructions.slice(0, end) };
}

/** Replaces each image in FROM, COPY --from and RUN --mount with the result of `replace`. */
export function replaceImages(
  dockerfile: Dockerfile,
  buildArgs: Variables,
  replace: (image: string) => string,
): Dockerfile {
  const variables = new Map<string, string>();
  declare(PLATFORM_ARGUMENTS, buildArgs, variables);
  const stages = new Set<string | undefined>();
  const wordsOf = (text: string) => expandWords(text, variables, dockerfile.escape);
  function sourceOf(word: string, line: number, isIndexAllowed: boolean): string {
    const [name = ""] = wordsOf(word);
    if (name === "") throw parseError(line, `base name (${word}) should not be blank`);
    if (stages.has(name.toLowerCase())) return name.toLowerCase();
    return name === "scratch" || (isIndexAllowed && /^\d{1,4}$/.test(name)) ? name : replace(name);
  }
  function argsOf(instruction: Instruction): string {
    const { name, args, line } = instruction;
    const [flags = ""] = FLAGS.exec(args) ?? [];
    const rest = args.slice(flags.length);
    if (name === "FROM") {
      const [word = "", ...others] = rest.split(/\s+/);
      const stage = stageNameOf(instruction);
      if (others.length > 0 && stage === undefined)
        throw parseError(line, "FROM requires either one or three arguments");
      const source = sourceOf(word, line, false);
      stages.add(stage);
      return `${flags}${source}${stage === undefined ? "" : ` AS ${stage}`}`;
    }
    if (stages.size === 0 && name !== "ARG") throw parseError(line, "no build stage in current context");
    if (stages.size === 0) declare(wordsOf(args), buildArgs, variables);
    if (name !== "COPY" && name !== "RUN") return args;
    return flags.replace(SOURCE, (word) => sourceOf(word, line, true)) + rest;
  }
  return {
    ...dockerfile,
    instructions: dockerfile.instructions.map((each) => ({ ...each, args: argsOf(each) })),
  };
}

function declare(words: readonly string[], buildArgs: Variables, variables: Map<string, string>): void {
  for (const [name, preset] of words.map(splitAssignment)) {
    const value = buildArgs.get(name) ?? preset;
    if (value !== undefined) variables.set(name, value);
  }
}

function stageNameOf({ name, args }: Instruction): string | undefined {
  return name === "FROM"
    ? /^\S+\s+as\s+(\S+)$/i.exec(args.replace(FLAGS, ""))?.[1]?.toLowerCase()
    : undefined;
}
