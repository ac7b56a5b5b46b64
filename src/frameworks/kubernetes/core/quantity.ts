// Parses Kubernetes' quantities, such as `100m`, `1.5Gi` and `12e6`.

const QUANTITY = /^([+-]?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?)([numkMGTPE]|[KMGTPE]i)?$/;
const DECIMAL_SUFFIXES = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"];

/** Undefined if the quantity is absent or invalid. The API server rejects invalid ones. */
export function parseQuantity(quantity: string | undefined): number | undefined {
  const [, number, suffix = ""] = QUANTITY.exec(quantity ?? "") ?? [];
  if (number === undefined) return undefined;
  if (suffix.endsWith("i")) return Number(number) * 1024 ** (1 + "KMGTPE".indexOf(suffix.charAt(0)));
  const exponent = DECIMAL_SUFFIXES.indexOf(suffix) - DECIMAL_SUFFIXES.indexOf("");
  return exponent < 0 ? Number(number) / 1000 ** -exponent : Number(number) * 1000 ** exponent;
}
