// Checks what an agent needs to run containers: containerd, runc and the CNI plugins.

import { once } from "node:events";
import { createConnection } from "node:net";
import { defaultBridge } from "../../agents/networks/default-bridge.ts";
import { findPlugin } from "../../agents/networks/programs.ts";
import { connect } from "../../agents/runtimes/containerd/client/connection.ts";
import { getVersion } from "../../agents/runtimes/containerd/client/methods.ts";
import { errorMessage, hasCode } from "../../kernel/errors.ts";
import { DEFAULT_PLUGINS } from "../containers/networks.ts";
import type { AgentRuntime } from "./daemon.ts";
import { type Finding, finding, needsRoot, orOk, type Status } from "./finding.ts";
import { REQUEST_TIMEOUT_MS } from "./limits.ts";
import { checkNetfilter } from "./netfilter.ts";
import { installCommand, installRemedy, missingPrograms } from "./programs.ts";

/** The plugins of the default bridge network. */
const CNI_PLUGINS = ["loopback", "bridge", "host-local", "portmap"];

export async function checkContainerd(
  { containerdAddress: address }: AgentRuntime,
  severity: Status,
): Promise<readonly Finding[]> {
  if (address === null)
    return [
      finding(
        "containerd",
        "ok",
        "the agent does not use containerd, so it runs only tasks without an image",
      ),
    ];
  const missing = await missingPrograms(["containerd", "runc"]);
  const daemon = await checkDaemon(address, severity);
  // A containerd that responds may be installed outside the PATH, together with its runc.
  if (missing.length === 0 || (daemon.status === "ok" && missing.includes("containerd"))) return [daemon];
  return [
    finding("containerd", severity, `not installed: ${missing.join(", ")}; the agent cannot run images`, {
      commands: [await installCommand(missing)],
    }),
  ];
}

async function checkDaemon(address: string, severity: Status): Promise<Finding> {
  const down = (reason: string) =>
    finding("containerd", severity, `containerd does not respond at ${address}: ${reason}`, {
      fix: "Start containerd, or correct the agent's containerd-address.",
      commands: ["sudo systemctl enable containerd", "sudo systemctl restart containerd"],
    });
  // The gRPC client would retry a refused connection until its timeout.
  const socket = createConnection({ path: address });
  try {
    await once(socket, "connect");
    socket.destroy();
  } catch (error) {
    if (hasCode(error, "EACCES")) return needsRoot("containerd", `connecting to ${address}`);
    return down(hasCode(error, "ENOENT") ? "the socket does not exist" : errorMessage(error));
  }
  const connection = connect(address, "default");
  try {
    const { version } = await connection.call(getVersion, {}, { timeoutMs: REQUEST_TIMEOUT_MS });
    return finding("containerd", "ok", `containerd ${version} responds at ${address}`);
  } catch {
    return down("the request failed or timed out");
  } finally {
    connection.close();
  }
}

export async function checkCni(
  { networks, containerdAddress }: AgentRuntime,
  agentSeverity: Status,
): Promise<readonly Finding[]> {
  // Plain processes use the host's network unless they request another.
  const severity = containerdAddress === null ? "warning" : agentSeverity;
  const dirs = [...new Set([...networks.plugins, ...DEFAULT_PLUGINS])];
  const paths = await Promise.all(CNI_PLUGINS.map((name) => findPlugin(name, dirs).catch(() => null)));
  const plugins = CNI_PLUGINS.filter((_, i) => paths[i] === null);
  const findings = [...(await checkNetfilter(severity))];
  const report = async (problem: string, packages: readonly string[]) =>
    findings.push(
      finding(
        "cni",
        severity,
        `${problem}; tasks cannot use the bridge network`,
        await installRemedy(packages),
      ),
    );
  if (plugins.length > 0)
    await report(`CNI plugins not found in ${dirs.join(", ")}: ${plugins.join(", ")}`, [
      "containernetworking-plugins",
    ]);
  if ((await missingPrograms(["iptables"])).length > 0)
    await report("iptables is not installed", ["iptables"]);
  await defaultBridge(networks.bridgeSubnet, true).catch((error: unknown) =>
    findings.push(
      finding("cni", severity, errorMessage(error), {
        fix: "Set the agent's bridge-subnet to a subnet that this machine has no route to.",
      }),
    ),
  );
  return orOk(
    findings,
    "cni",
    "the CNI plugins and iptables are installed, and the bridge has a free subnet",
  );
}
