// The exception with which the decoders abort on invalid input. It is thrown and caught only within this directory.

/** Invalid input, described with Mesos' error text. codec.ts converts it to a Result. */
export class WireError extends Error {}

export function fail(reason: string): never {
  throw new WireError(reason);
}
