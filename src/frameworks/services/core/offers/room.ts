// A quick test that excludes offers which are too small for a run spec, without matching them. It ignores roles and
// reservations, so an offer that passes may still not match.
import type { Resource } from "../../../../contract/types.ts";
import { minOf } from "../../../../kernel/lists.ts";
import type { RunSpec } from "../../model.ts";
import { resourceRequestsOf } from "../../placement/resources/requests.ts";
import { portsOf } from "../../placement/spec-ports.ts";

/** `cpus` and `mem` are in thousandths, as in `ResourcePool`. */
export interface Room {
  readonly cpus: number;
  readonly mem: number;
  readonly ports: number;
}

export function roomOf(resources: readonly Resource[] = []): Room {
  const room = { cpus: 0, mem: 0, ports: 0 };
  for (const { name, scalar, ranges } of resources) {
    if (name === "cpus" || name === "mem") room[name] += thousandths(scalar?.value);
    else if (name === "ports")
      for (const { begin, end } of ranges?.range ?? []) room.ports += end - begin + 1;
  }
  return room;
}

/** Counts only dynamic ports. */
export function needsOf(spec: RunSpec): Room {
  const needs = { cpus: 0, mem: 0, ports: portsOf(spec).filter(({ hostPort }) => hostPort === 0).length };
  for (const { cpus, mem } of resourceRequestsOf(spec)) {
    needs.cpus += thousandths(cpus);
    needs.mem += thousandths(mem);
  }
  return needs;
}

/** An offer with less room fits none of the run specs. */
export function leastNeedsOf(specs: readonly RunSpec[]): Room {
  const all = specs.map(needsOf);
  const leastOf = (name: keyof Room): number => minOf(all.map((needs) => needs[name]));
  return { cpus: leastOf("cpus"), mem: leastOf("mem"), ports: leastOf("ports") };
}

export function mayFit(needs: Room, room: Room): boolean {
  return needs.cpus <= room.cpus && needs.mem <= room.mem && needs.ports <= room.ports;
}

export function without(room: Room, needs: Room): Room {
  return { cpus: room.cpus - needs.cpus, mem: room.mem - needs.mem, ports: room.ports - needs.ports };
}

function thousandths(amount = 0): number {
  return Math.round(amount * 1000);
}
