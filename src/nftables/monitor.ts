// The commands that report changes of nftables and logged packets. `nft monitor` first loads all set elements, and starts over after each
// transaction, so with a large table that keeps changing it occupies a core and reports nothing. Only a host without Perl
// uses it.
import { readFileSync } from "node:fs";

const SCRIPT = readFileSync(new URL("./monitor.pl", import.meta.url), "utf8");
const PACKET_LOG = readFileSync(new URL("./packet-log.pl", import.meta.url), "utf8");
const START = 'command -v perl >/dev/null && exec perl -e "$0" "$@"; exec nft monitor "$1"';
/** The kernel sends a transaction's notifications at once. It uses the memory only until they are read. */
const BUFFER_BYTES_MAX = 128 * 1024 * 1024;

/** Starts the line that ends a transaction. */
export const NEW_GENERATION = "# new generation";

export function nftMonitorCommand(objects: "tables" | "rules" | "elements"): readonly string[] {
  return ["sh", "-c", START, SCRIPT, objects, `${BUFFER_BYTES_MAX}`];
}

/** Prints `ready`, and then `SOURCE DESTINATION` for each packet that a rule logs to the group. It needs Perl. */
export function packetLogCommand(group: number): readonly string[] {
  return ["perl", "-e", PACKET_LOG, `${group}`];
}
