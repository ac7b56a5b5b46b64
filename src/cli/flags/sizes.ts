// The parsers of flags whose value is a size.
import { InvalidArgumentError } from "commander";
import { parseMegabytes, parseSize } from "../../kernel/text/sizes.ts";
import { positiveNumber } from "./setting-values.ts";

/** Parses a positive size into megabytes, the unit of a plain number. @throws InvalidArgumentError */
export function megabytes(text: string): number {
  const size = parseMegabytes(text);
  if (size === undefined)
    throw new InvalidArgumentError("It must be a number of MB or a size, such as 512M or 4G.");
  return positiveNumber(`${size}`);
}

/** @param unitBytes the unit of a plain number, of `high` and of the result */
export function wholeSize(unitBytes: number, high: number): (text: string) => number {
  return (text) => {
    const size = parseSize(text, unitBytes);
    if (size !== undefined && Number.isInteger(size) && size <= high) return size;
    throw new InvalidArgumentError(
      `It must be a whole number from 0 to ${high}, or such a size with a unit, as in 4G.`,
    );
  };
}
