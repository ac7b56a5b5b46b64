// `npm run chaos -- --minutes N [--seed S] [--fault TEXT]` injects random faults into real processes. It is the long
// form of test/system/replication/network-faults.test.ts. Ctrl-C stops it and cleans up.

import { pick, seededRandom } from "../../src/kernel/random.ts";
import { ensurePrograms } from "../support/programs.ts";
import { detectCapabilities, LAB_PROGRAMS } from "./capabilities.ts";
import { type Fault, possibleFaults } from "./faults.ts";
import { removeOwn } from "./leftovers.ts";
import { runChaos } from "./run.ts";

/** A lab is stopped and checked after this many faults, because long histories are slow to check. */
const FAULTS_PER_LAB = 15;
const MINUTES_DEFAULT = 5;

interface Options {
  readonly minutes: number;
  readonly seed: number;
  /** Selects the faults whose name contains this text. */
  readonly fault: string;
}

for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => void cleanUpAfter(signal));
await main(parseOptions(process.argv.slice(2)));

async function main({ minutes, seed, fault }: Options): Promise<void> {
  await ensurePrograms(LAB_PROGRAMS);
  const capabilities = await detectCapabilities();
  print(`Unsupported on this machine: ${JSON.stringify(capabilities, null, 2)}`);
  if (capabilities.network !== null)
    throw new Error(`cannot run a lab on this machine: ${capabilities.network}`);
  const faults = possibleFaults(capabilities).filter(({ name }) => name.includes(fault));
  if (faults.length === 0) throw new Error(`no supported fault matches "${fault}"`);
  const end = performance.now() + minutes * 60_000;
  for (let lab = 0; performance.now() < end; lab++) {
    print(`Lab with seed ${seed + lab}`);
    const drawn = drawFaults(seed + lab, faults, end);
    const findings = await runChaos({ seed: seed + lab, capabilities, faults: drawn, onStep: print });
    print(JSON.stringify(findings));
  }
}

/** Draws every fault once before repeating any. */
function* drawFaults(seed: number, faults: readonly Fault[], end: number): Generator<Fault> {
  const random = seededRandom(seed);
  let left: Fault[] = [];
  for (let i = 0; i < FAULTS_PER_LAB && performance.now() < end; i++) {
    if (left.length === 0) left = [...faults];
    const fault = pick(random, left);
    left = left.filter((each) => each !== fault);
    yield fault;
  }
}

function parseOptions(args: readonly string[]): Options {
  const value = (name: string) => {
    const at = args.indexOf(`--${name}`);
    return at < 0 ? undefined : args[at + 1];
  };
  const [minutes, seed] = [
    Number(value("minutes") ?? MINUTES_DEFAULT),
    Number(value("seed") ?? Date.now() % 1e6),
  ];
  if (!(minutes > 0) || !Number.isInteger(seed)) throw new Error("--minutes and --seed take numbers");
  return { minutes, seed, fault: value("fault") ?? "" };
}

async function cleanUpAfter(signal: string): Promise<void> {
  print(`${signal}: cleaning up`);
  await removeOwn();
  process.exit(130);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
