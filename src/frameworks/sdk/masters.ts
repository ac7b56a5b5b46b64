// Parses the `masters` option.
import { addressText, DEFAULT_PORTS, readAddress } from "../../kernel/address.ts";

/**
 * @param input `host:port` addresses, as an array or comma-separated
 * @throws Error that names the invalid address
 */
export function readMasters(given: string | readonly string[]): readonly string[] {
  const texts = [given].flat().flatMap((text) => text.split(","));
  const masters = texts.filter((text) => text.trim() !== "").map(readMaster);
  if (masters.length === 0) throw new Error('"masters" is empty: give the host:port of at least one master');
  return masters;
}

function readMaster(text: string): string {
  const address = readAddress(text, DEFAULT_PORTS.api);
  if (!address.ok) throw new Error(`"masters": ${address.error}`);
  return addressText(address.value);
}
