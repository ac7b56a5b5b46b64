// Checks that no other program holds the ports of Tepui's daemons.
import { basename } from "node:path";
import { formatAddress } from "../../kernel/address.ts";
import { type Daemon, type Listener, severityFor } from "./daemon.ts";
import { type Finding, finding, needsRoot, orOk } from "./finding.ts";
import { isRoot } from "./programs.ts";
import { findOwners, type ListeningSocket, listeningSockets, type SocketOwner } from "./sockets.ts";

const WILDCARDS = ["0.0.0.0", "::"];
/** The entry point in a checkout, in the bundle, or the launcher. */
const TEPUI_SCRIPT = /(^|\/)(cli\/main\.[jt]s|tepui(\.mjs)?)$/;

export async function checkPorts(daemons: readonly Daemon[]): Promise<readonly Finding[]> {
  const sockets = await listeningSockets();
  const uses = daemons.flatMap((daemon) =>
    daemon.listeners.map((listener) => ({
      daemon,
      listener,
      held: sockets.filter((socket) => overlaps(socket, listener, daemon)),
    })),
  );
  const owners = await findOwners(uses.flatMap(({ held }) => held.map(({ inode }) => inode)));
  const findings = uses.flatMap(({ daemon, listener, held }) => {
    const foreign = held.find(({ inode }) => !isTepui(owners.get(inode)));
    return foreign === undefined ? [] : conflict(daemon, listener, foreign, owners.get(foreign.inode));
  });
  const unknown = findings.filter(({ status }) => status === "skipped");
  const stopped = daemons.filter(
    (daemon) => daemon.file !== null && uses.every((use) => use.daemon !== daemon || use.held.length === 0),
  );
  const ports = [...new Set(uses.map(({ listener }) => listener.port))].sort((a, b) => a - b);
  return orOk(
    [
      ...findings.filter(({ status }) => status !== "skipped"),
      ...unknown.slice(0, 1),
      ...stopped.map(notRunning),
    ],
    "ports",
    `no other program uses the ports ${ports.join(", ")}`,
  );
}

function overlaps(socket: ListeningSocket, listener: Listener, { advertisedHost }: Daemon): boolean {
  if (socket.protocol !== listener.protocol || socket.port !== listener.port) return false;
  if (WILDCARDS.includes(socket.host)) return true;
  if (!WILDCARDS.includes(listener.host))
    return socket.host === listener.host.replace(/^localhost$/, "127.0.0.1");
  // The DNS server binds each address separately and skips those in use, such as systemd-resolved's.
  if (listener.setting === "dns-port") return socket.host === advertisedHost;
  return listener.host === "::" || !socket.host.includes(":");
}

function isTepui(owner: SocketOwner | undefined): boolean {
  return owner?.argv.some((word) => TEPUI_SCRIPT.test(word)) === true;
}

function conflict(daemon: Daemon, listener: Listener, socket: ListeningSocket, owner?: SocketOwner): Finding {
  if (owner === undefined && !isRoot())
    return needsRoot("ports", "identifying the processes that hold Tepui's ports");
  const program = owner === undefined ? null : basename(owner.argv[0] ?? "");
  const holder = owner === undefined ? "a process in another PID namespace" : `${program} (pid ${owner.pid})`;
  const message = `${holder} listens on ${formatAddress(socket)}/${socket.protocol}, ${listener.name}`;
  const change = `change "${listener.setting}" in ${daemon.file ?? `the ${daemon.kind}'s settings`}`;
  if (program === "systemd-resolved")
    return finding("ports", severityFor(daemon), message, {
      fix: `Remove DNSStubListenerExtra from resolved.conf and restart systemd-resolved, or ${change}.`,
      commands: ["sudo systemctl restart systemd-resolved"],
    });
  return finding("ports", severityFor(daemon), message, { fix: `Stop that program, or ${change}.` });
}

function notRunning({ kind, file }: Daemon): Finding {
  return finding("ports", "warning", `tepui ${kind} is not running with ${file}; its ports are free`, {
    fix: `Start it. If it exits, read its log: journalctl -u tepui-${kind}`,
    commands: [`sudo systemctl start tepui-${kind}`],
  });
}
