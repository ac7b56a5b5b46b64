// Splits a Dockerfile into instructions. buildah interprets them; the engine only needs the images that they name.
import { type EngineError, invalid } from "../http/errors.ts";

export interface Instruction {
  /** In upper case. */
  readonly name: string;
  /** With continuation lines joined. */
  readonly args: string;
  /** The first line, counted from 1. */
  readonly line: number;
  /** The lines of its here-documents, with their terminators. */
  readonly body: readonly string[];
}

export interface Dockerfile {
  readonly escape: string;
  readonly instructions: readonly Instruction[];
}

const NAMES = new Set(
  `ADD ARG CMD COPY ENTRYPOINT ENV EXPOSE FROM HEALTHCHECK LABEL MAINTAINER ONBUILD RUN SHELL STOPSIGNAL USER VOLUME WORKDIR`.split(
    " ",
  ),
);
const DIRECTIVE = /^#\s*(syntax|escape|check)\s*=\s*(\S+)/i;
/** Matches quoted text too, so that a marker inside quotes is skipped. */
const HERE_DOCUMENT = /(?<!\S)\d*<<-?(["']?)([A-Za-z_][\w.-]*)\1|"[^"]*"|'[^']*'/g;

export function parseError(line: number, message: string): EngineError {
  return invalid(`dockerfile parse error on line ${line}: ${message}`);
}

/** Throws 400 for an unknown instruction. */
export function parseDockerfile(text: string): Dockerfile {
  const lines = text.replace(/^\uFEFF/, "").split(/\r?\n/);
  const escapeCharacter = escapeOf(lines);
  const instructions: Instruction[] = [];
  let pending: { text: string; readonly line: number } | undefined;
  for (let at = 0; at <= lines.length; at++) {
    const isEnd = at === lines.length;
    const current = lines[at]?.trimEnd() ?? "";
    if (/^\s*(?:#|$)/.test(current) && !(isEnd && pending !== undefined)) continue;
    pending ??= { text: "", line: at + 1 };
    const isContinued = current.endsWith(escapeCharacter);
    pending.text += isContinued ? current.slice(0, -1) : current;
    if (isContinued) continue;
    const instruction = instructionOf(pending.text.trim(), pending.line, lines, at + 1);
    instructions.push(instruction);
    at += instruction.body.length;
    pending = undefined;
  }
  return { escape: escapeCharacter, instructions };
}

export function formatDockerfile(dockerfile: Dockerfile): string {
  const lines = dockerfile.instructions.flatMap(({ name, args, body }) => [`${name} ${args}`, ...body]);
  return `# escape=${dockerfile.escape}\n${lines.join("\n")}\n`;
}

function escapeOf(lines: readonly string[]): string {
  for (const line of lines) {
    const [, name, value] = DIRECTIVE.exec(line) ?? [];
    if (name === undefined) break;
    if (name.toLowerCase() === "escape" && value === "`") return value;
  }
  return "\\";
}

/** @param next the index of the line after the instruction */
function instructionOf(text: string, line: number, lines: readonly string[], next: number): Instruction {
  const [word = ""] = text.split(/\s/, 1);
  const name = word.toUpperCase();
  const args = text.slice(word.length).trimStart();
  if (!NAMES.has(name)) throw parseError(line, `unknown instruction: ${word}`);
  let end = next;
  for (const [, , terminator] of ["RUN", "COPY", "ADD"].includes(name) ? args.matchAll(HERE_DOCUMENT) : []) {
    if (terminator === undefined) continue;
    while (end < lines.length && lines[end]?.replace(/^\t+/, "") !== terminator) end++;
    if (end++ === lines.length) throw parseError(line, "unterminated heredoc");
  }
  return { name, args, line, body: lines.slice(next, end) };
}
