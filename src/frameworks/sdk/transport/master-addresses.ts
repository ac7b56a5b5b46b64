// Parses the `masters` option.
import { DEFAULT_PORTS, formatAddress, parseAddress } from "../../../kernel/address.ts";

/**
 * @param input `host:port` addresses, as an array or comma-separated
 * @throws Error that names the invalid address
 */
export function parseMasters(input: string | readonly string[]): readonly string[] {
  const texts = [input].flat().flatMap((text) => text.split(","));
  const masters = texts.filter((text) => text.trim() !== "").map(parseMaster);
  if (masters.length === 0) throw new Error('"masters" is empty: give the host:port of at least one master');
  return masters;
}

function parseMaster(text: string): string {
  const address = parseAddress(text, DEFAULT_PORTS.api);
  if (!address.ok) throw new Error(`"masters": ${address.error}`);
  return formatAddress(address.value);
}
