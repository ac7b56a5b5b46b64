// The syntax of claims: the published ports and host names that a store entry reserves for its namespace.

/** Declared by a workload that accepts requests for any host name. It reserves none. */
export const ANY_HOST_NAME = "*";

export interface ClaimRefusal {
  /** `in-use`: another port or host name may be free. `not-allowed`: the namespace's rules or limits forbid the claim. */
  readonly reason: "in-use" | "not-allowed";
  readonly message: string;
}

/** A wildcard needs two further labels, so that nobody claims a top-level domain. */
const HOST_NAME = /^(\*\.[\w-]+\.)?[\w:-]+(\.[\w-]+)*$/;

export function isHostName(text: string): boolean {
  return text.length <= 253 && HOST_NAME.test(text) && text === text.toLowerCase();
}

/** Parses `80` or `30000-30999`. */
export function parsePorts(text: string): readonly [first: number, last: number] | undefined {
  const [, first, last = first] = /^([1-9]\d{0,4})(?:-([1-9]\d{0,4}))?$/.exec(text) ?? [];
  return Number(first) <= Number(last) && Number(last) <= 65_535 ? [Number(first), Number(last)] : undefined;
}
