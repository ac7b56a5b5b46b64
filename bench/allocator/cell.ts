// Measures one grid cell in its own process, so that heap and JIT state do not affect other cells. Reads the cell from
// an argument and writes the results to stdout, both as JSON.
import { bytesNeeded, measureCell } from "./cases.ts";
import type { Cell } from "./clusters.ts";

interface CellRequest {
  readonly cell: Cell;
  readonly runs: number;
  /** The memory limit of the process. */
  readonly bytesMax: number;
}

const { cell, runs, bytesMax } = JSON.parse(process.argv[2] ?? "") as CellRequest;
const results = measureCell(cell, runs, bytesNeeded(cell) <= bytesMax);
process.stdout.write(`${JSON.stringify(results)}\n`);
