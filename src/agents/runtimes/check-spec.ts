// Validates a container spec before launch, independently of the runtime.
import { type ContainerSpec, RuntimeFailure } from "../runtime.ts";
import { MAX_ARGUMENT_BYTES, MAX_COMMAND_BYTES } from "./limits.ts";

const CONTAINER_ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,75}$/;

/** @throws RuntimeFailure if the spec is invalid */
export function checkSpec(spec: ContainerSpec): void {
  const fault = CONTAINER_ID.test(spec.id)
    ? (faultOfSandbox(spec) ?? faultOfCommand(spec) ?? faultOfGpus(spec))
    : `"${spec.id}" is not a valid container ID`;
  if (fault !== null) throw new RuntimeFailure("launch-failed", fault);
}

function faultOfSandbox({ sandbox }: ContainerSpec): string | null {
  return sandbox.startsWith("/") ? null : `the sandbox path "${sandbox}" is not absolute`;
}

export function checkGpus(spec: ContainerSpec): void {
  const fault = faultOfGpus(spec);
  if (fault !== null) throw new RuntimeFailure("launch-failed", fault);
}

/** The master allocates no more GPUs than the agent advertises, so a shortage means that the agent is misconfigured. */
function faultOfGpus({ gpus = { wished: 0, devices: [] } }: ContainerSpec): string | null {
  const { wished, devices } = gpus;
  if (devices.length >= wished) return null;
  return `${wished} GPUs were requested but only ${devices.length} are free: check --resources and --cdi-spec-dirs of this agent`;
}

/** Returns the reason why Linux could not execute the command, or null if it is valid. */
export function faultOfCommand({ argv, imageCommand, environment }: ContainerSpec): string | null {
  if (imageCommand === undefined && (argv[0] ?? "") === "") return "the command is empty";
  const variables = Object.entries(environment);
  const bad = variables.find(([name]) => name === "" || name.includes("="));
  if (bad !== undefined) return `"${bad[0]}" is not a valid environment variable name`;
  const words = [...argv, ...variables.map(([name, value]) => `${name}=${value}`)];
  if (words.some((word) => word.includes("\0"))) return "the command or its environment contains a NUL byte";
  const bytes = words.map((word) => Buffer.byteLength(word));
  const longest = bytes.reduce((most, each) => Math.max(most, each), 0);
  if (longest > MAX_ARGUMENT_BYTES) {
    const what = bytes.indexOf(longest) < argv.length ? "an argument" : "an environment variable";
    return `${what} of the command has ${longest} bytes, more than ${MAX_ARGUMENT_BYTES} (MAX_ARGUMENT_BYTES)`;
  }
  const all = bytes.reduce((sum, each) => sum + each + 1, 0);
  if (all <= MAX_COMMAND_BYTES) return null;
  return `command and environment have ${all} bytes, more than ${MAX_COMMAND_BYTES} (MAX_COMMAND_BYTES)`;
}
