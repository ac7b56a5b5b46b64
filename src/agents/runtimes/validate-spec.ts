// Validates a container spec before launch, independently of the runtime.
import { maxOf } from "../../kernel/lists.ts";
import { type ContainerSpec, RuntimeFailure } from "../runtime.ts";
import { MAX_ARGUMENT_BYTES, MAX_COMMAND_BYTES } from "./limits.ts";

const CONTAINER_ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,75}$/;

/** @throws RuntimeFailure if the spec is invalid */
export function assertValidSpec(spec: ContainerSpec): void {
  const error = CONTAINER_ID.test(spec.id)
    ? (validateSandbox(spec) ?? validateCommand(spec) ?? validateGpus(spec))
    : `"${spec.id}" is not a valid container ID`;
  if (error !== null) throw new RuntimeFailure("launch-failed", error);
}

function validateSandbox({ sandbox }: ContainerSpec): string | null {
  return sandbox.startsWith("/") ? null : `the sandbox path "${sandbox}" is not absolute`;
}

export function assertEnoughGpus(spec: ContainerSpec): void {
  const error = validateGpus(spec);
  if (error !== null) throw new RuntimeFailure("launch-failed", error);
}

/** The agent drops a task for which no GPU is free, so a shortage means that a running executor cannot get the free ones. */
function validateGpus({ gpus = { wished: 0, devices: [] } }: ContainerSpec): string | null {
  const { wished, devices } = gpus;
  if (devices.length >= wished) return null;
  return `${wished} GPUs were requested but only ${devices.length} are free: an executor can get only the GPUs that the agent had at its launch`;
}

/** Returns the reason why Linux could not execute the command, or null if it is valid. */
export function validateCommand({ argv, imageCommand, environment }: ContainerSpec): string | null {
  if (imageCommand === undefined && (argv[0] ?? "") === "") return "the command is empty";
  const variables = Object.entries(environment);
  const bad = variables.find(([name]) => name === "" || name.includes("="));
  if (bad !== undefined) return `"${bad[0]}" is not a valid environment variable name`;
  const strings = [...argv, ...variables.map(([name, value]) => `${name}=${value}`)];
  if (strings.some((word) => word.includes("\0")))
    return "the command or its environment contains a NUL byte";
  const bytes = strings.map((word) => Buffer.byteLength(word));
  const longest = maxOf(bytes, 0);
  if (longest > MAX_ARGUMENT_BYTES) {
    const kind = bytes.indexOf(longest) < argv.length ? "an argument" : "an environment variable";
    return `${kind} of the command has ${longest} bytes, more than ${MAX_ARGUMENT_BYTES} (MAX_ARGUMENT_BYTES)`;
  }
  const all = bytes.reduce((sum, each) => sum + each + 1, 0);
  if (all <= MAX_COMMAND_BYTES) return null;
  return `command and environment have ${all} bytes, more than ${MAX_COMMAND_BYTES} (MAX_COMMAND_BYTES)`;
}
