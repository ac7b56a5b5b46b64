// The names of CPU architectures. Tepui uses those of OCI images, such as amd64 and arm64.

/** The masters add it to offers while the agents have more than one architecture. */
export const ARCHITECTURE_ATTRIBUTE = "tepui.architecture";

/** Those on which Node runs on Linux. */
const ARCHITECTURES = ["amd64", "arm64", "arm", "386", "ppc64le", "s390x", "riscv64", "loong64"];
const ALIASES = new Map(
  Object.entries({ x64: "amd64", x86_64: "amd64", aarch64: "arm64", ia32: "386", ppc64: "ppc64le" }),
);

/** @param name as Node or uname reports it */
export function ociArchitecture(name: string): string {
  return ALIASES.get(name) ?? name;
}

/** A 64-bit CPU usually runs the 32-bit programs of its family. */
export function runnableArchitectures(own: string, emulated: readonly string[] = []): readonly string[] {
  return [own, ...(own === "amd64" ? ["386"] : own === "arm64" ? ["arm"] : []), ...emulated];
}

export function knownArchitectures(names: readonly unknown[]): readonly string[] {
  return ARCHITECTURES.filter((each) => names.includes(each));
}

/** The constraint names the unwanted architectures, so that an agent without the attribute satisfies it. */
export function architectureConstraint(isWanted: (architecture: string) => boolean) {
  return {
    attribute: ARCHITECTURE_ATTRIBUTE,
    notMatches: ARCHITECTURES.filter((each) => !isWanted(each)).join("|"),
  };
}
