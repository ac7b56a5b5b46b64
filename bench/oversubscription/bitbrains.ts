// Reads one month of the trace GWA-T-12, which Bitbrains IT Services provides through the Grid Workloads Archive. See Shen,
// van Beek and Iosup, "Statistical Characterization of Business-Critical Workloads Hosted in Cloud Datacenters", CCGrid 2015.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

export const SAMPLE_MS = 300_000;
/** Shorter-lived VMs are left out, because their reservations would count as idle. */
const PRESENT_FRACTION_MIN = 0.9;

export interface Vm {
  readonly cores: number;
  /** The usage, in samples that are aligned across VMs. */
  readonly cpus: Float32Array;
  readonly memoryMb: Float32Array;
}

interface Recording extends Vm {
  readonly atMs: Float64Array;
}

export function readVms(directory: string): readonly Vm[] {
  const names = readdirSync(directory).filter((name) => /^\d+\.csv$/.test(name));
  const all = names
    .sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))
    .map((name) => readRecording(join(directory, name)));
  const startMs = all.reduce(
    (first, { atMs }) => Math.min(first, atMs[0] ?? first),
    Number.POSITIVE_INFINITY,
  );
  const endMs = all.reduce((last, { atMs }) => Math.max(last, atMs.at(-1) ?? 0), 0);
  const samples = Math.floor((endMs - startMs) / SAMPLE_MS);
  const lasting = all.filter(({ atMs, cores }) => cores > 0 && atMs.length >= PRESENT_FRACTION_MIN * samples);
  if (lasting.length === 0)
    throw new Error(`${directory} has no files of the Bitbrains trace, such as 1.csv`);
  return lasting.map((each) => align(each, startMs, samples));
}

/** The header says that the timestamps are milliseconds, but they are seconds. */
function readRecording(path: string): Recording {
  const rows = readFileSync(path, "latin1")
    .trim()
    .split("\n")
    .slice(1)
    .map((line) => line.split(";", 7));
  return {
    cores: rows.reduce((most, row) => Math.max(most, Number(row[1])), 0),
    atMs: new Float64Array(rows.map((row) => Number(row[0]) * 1_000)),
    cpus: new Float32Array(rows.map((row) => (Number(row[1]) * Number(row[4])) / 100)),
    memoryMb: new Float32Array(rows.map((row) => Number(row[6]) / 1_024)),
  };
}

/** A missing sample repeats the previous one. */
function align({ cores, atMs, cpus, memoryMb }: Recording, startMs: number, samples: number): Vm {
  const vm = { cores, cpus: new Float32Array(samples), memoryMb: new Float32Array(samples) };
  for (let sample = 0, row = 0; sample < samples; sample++) {
    while ((atMs[row + 1] ?? Number.POSITIVE_INFINITY) < startMs + (sample + 0.5) * SAMPLE_MS) row++;
    vm.cpus[sample] = cpus[row] ?? 0;
    vm.memoryMb[sample] = memoryMb[row] ?? 0;
  }
  return vm;
}
