// The interfaces that a real server has beside the cluster's: a management network, and Docker's bridge with a container.
// They precede eth0 and lead to no other machine, so a program that takes the first interface fails.
import { run } from "../netns/commands.ts";
import { namespaceOf } from "../netns/network.ts";

/** The addresses of eno1 and docker0 on the machine 10.0.0.NUMBER. */
export function otherAddresses(number: number): readonly [string, string] {
  return [`192.168.${number}.10`, "172.17.0.1"];
}

export async function addOtherInterfaces(lab: string, host: string, number: number): Promise<void> {
  const [management, docker] = otherAddresses(number);
  const outside = namespaceOf(lab, "bridge");
  const batch = (namespace: string, lines: readonly string[]) =>
    run("ip", ["-netns", namespace, "-batch", "-"], `${lines.join("\n")}\n`);
  await batch(namespaceOf(lab, host), [
    `link add eno1 up type veth peer name switch${number} netns ${outside}`,
    `address add ${management}/24 dev eno1`,
    "link add docker0 up type bridge",
    `address add ${docker}/16 dev docker0`,
    `link add docker0-port up master docker0 type veth peer name container${number} netns ${outside}`,
  ]);
  // Many programs ignore an interface without a carrier.
  await batch(outside, [`link set switch${number} up`, `link set container${number} up`]);
}
