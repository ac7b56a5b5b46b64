// Parses the sizes in flags and definitions, such as `4G`, `512 MiB` or `1.5gb`. All units are powers of 1,024.

const SIZE = /^(\d+(?:\.\d+)?)\s*(?:([kmgtp])i?b?|(b))?$/;
const UNITS = "bkmgtp";

export const BYTES_PER_MB = 1_024 ** 2;

/**
 * @param unitBytes the unit of the result. A plain number has this unit and is returned as it is; any other size is rounded
 * up to a whole number.
 * @returns undefined if the text is not a size
 */
export function parseSize(text: string, unitBytes: number): number | undefined {
  const [, amount, prefix, bytes] = SIZE.exec(text.trim().toLowerCase()) ?? [];
  const unit = prefix ?? bytes;
  const size =
    unit === undefined
      ? Number(amount)
      : Math.ceil(Math.floor(Number(amount) * 1_024 ** UNITS.indexOf(unit)) / unitBytes);
  return size <= Number.MAX_SAFE_INTEGER ? size : undefined;
}

export function parseMegabytes(text: string): number | undefined {
  return parseSize(text, BYTES_PER_MB);
}

export function parseBytes(text: string): number | undefined {
  const bytes = parseSize(text, 1);
  return bytes === undefined ? undefined : Math.floor(bytes);
}
